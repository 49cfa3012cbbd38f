// SPDX-License-Identifier: Apache-2.0
//
// These tests use etcd with TLS, for which leasehold needs OpenSSL and nghttp2.
// Node may bring its own copies of both, and they must not conflict.
import assert from 'node:assert/strict';
import test from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { client, execute, found, start } from './support.mjs';

const url = process.env.LEASEHOLD_TEST_ETCD;
const server = verb => execute(process.env.LEASEHOLD_TEST_ETCD_SERVER, [verb]);

test('a lease is held over TLS and HTTP/2', async t => {
  const leases = await client(t, { schema: 'apply' }, url);
  await leases.hold('tls', {}, job => job.checkpoint(1));
  assert.deepEqual(await found(leases, 'tls'), ['finished', 'none', 1]);
});

test('a checkpoint and a release outlast an outage', async t => {
  const leases = await client(t, { ttl: 120, storeTimeout: 2 }, url);
  let back;
  const outage = async milliseconds => {
    await back;
    await server('stop');
    back = sleep(milliseconds).then(() => server('start'));
  };
  await leases.hold('own', {}, async job => {
    await outage(2500);
    await job.checkpoint(7);
    await outage(6000);
  }).finally(() => back);
  assert.deepEqual(await found(leases, 'own', { wait: true }), ['finished', 'none', 7]);
});

test("a worker's checkpoint outlasts an outage", async t => {
  const run = start(t, 'leasehold', '-s', url, '--timeout', '2s', 'run', 'outage',
    '--ttl', '2m', '--', 'node', '--input-type=module', '-e', `
    import { once } from 'node:events';
    import { currentJob } from './pool.mjs';
    await currentJob({}, async job => {
      console.log('state:', job.state);
      await once(process.stdin.resume(), 'end');
      await job.checkpoint(7);
    });`);
  await run.says(/state: undefined/);
  await server('stop');
  run.input.end();
  await sleep(3000); // Longer than the store's timeout.
  await server('start');
  assert.equal(await run.exitCode(), 0);
  assert.deepEqual(await found(await client(t, {}, url), 'outage'), ['finished', 'none', 7]);
});
