// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import { STORE, breakLease, execute, start } from './support.mjs';

test('a service goes on where a killed one stopped', async t => {
  const first = start(t, 'node', 'service.mjs');
  await first.says(/sent 2/);
  const second = start(t, 'node', 'service.mjs');
  await second.says(/standing by/);
  await first.exitCode('SIGKILL');
  await second.says(/prior exit: expired\nsent/);
  // The kill may fall between a step and its checkpoint.
  assert([0, 1].includes(second.numbers('sent')[0] - first.numbers('sent').at(-1)));
  assert.equal(await second.exitCode('SIGTERM'), 0);
});

test('a worker is stopped and resumed, and does each step once', async t => {
  const pages = [];
  for (const goal of [/acme: exported page 1\b/, /acme.*retired|retired.*acme/]) {
    const pool = start(t, 'leasehold', 'pool', '--config', 'pool.yaml');
    await pool.says(goal);
    assert.equal(await pool.exitCode('SIGTERM'), 0);
    pages.push(pool.numbers('acme: exported page'));
  }
  assert.deepEqual(pages.flat(), [...Array(20).keys()]);
  assert.notDeepEqual(pages[1], []);
});

test('a worker tells a stop from the loss that follows it', async t => {
  const run = start(t, 'leasehold', '-s', STORE, 'run', 'lost', '--ttl', '8s', '--',
    'node', '--input-type=module', '-e', `
    import { currentJob } from './pool.mjs';
    import { aborted } from './support.mjs';
    await currentJob({}, async job => {
      process.kill(process.pid, 'SIGTERM');
      await aborted(job.stopping);
      console.log('token: ' + job.token, 'stopping, lost:', job.lost.aborted);
      await aborted(job.lost);
      console.log('then lost:', job.lost.aborted);
    });`);
  await run.says(/stopping, lost: false/);
  await breakLease('lost', ...run.numbers('token:'));
  await run.says(/then lost: true/);
  assert.equal(await run.exitCode(), 79);
});

test('a worker without a pool says how to start it', async () => {
  await assert.rejects(execute('node', ['worker.mjs']), /start this with `leasehold pool`/);
});
