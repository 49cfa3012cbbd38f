// SPDX-License-Identifier: Apache-2.0
//
// Exports the pages of one tenant. The pool in pool.yaml starts it.
import { setTimeout as sleep } from 'node:timers/promises';
import { currentJob } from './pool.mjs';

const PAGES = 20;

await currentJob({ retiredExit: 10 }, async job => {
  for (let page = job.state ?? 0; page < PAGES; ++page) {
    if (job.stopping.aborted) return;
    await sleep(200, undefined, { signal: job.lost });
    console.log(`${job.workId}: exported page ${page}`);
    await job.checkpoint(page + 1);
  }
  job.retire();
});
