// SPDX-License-Identifier: Apache-2.0
//
// Start this service twice. One instance sends invoices. If it stops, the other resumes its work.
import { setTimeout as sleep } from 'node:timers/promises';
import { isLoss, isOutage, open } from './leasehold.mjs';

async function sendInvoices(job) {
  console.log(`holding; prior exit: ${job.prior.exit}`);
  for (let n = job.state ?? 0; !job.stopping.aborted; ++n) {
    // Stands for fetch(url, { signal: job.lost }).
    await sleep(200, undefined, { signal: job.lost });
    console.log(`sent ${n}`);
    await job.checkpoint(n + 1);
  }
}

const leases = await open(process.argv[2] ?? 'sqlite:leases.db', { ttl: 5 });
for (const name of ['SIGTERM', 'SIGINT']) process.once(name, leases.stop);

// After a handover or a lost lease, the service waits for the lease again.
for (;;) {
  try {
    console.log('standing by');
    await leases.hold('invoices', { wait: true, afresh: false }, sendInvoices);
  } catch (error) {
    if (error.code === 'cancelled') break;
    if (!isLoss(error) && !isOutage(error)) throw error;
    console.error(error.message);
  }
}
