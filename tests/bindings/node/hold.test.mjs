// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import test from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLoss, open } from './leasehold.mjs';
import { aborted, breakLease, client, found, leasehold } from './support.mjs';

const untilAborted = signal => sleep(60_000, undefined, { signal }).then(assert.fail);

test('checkpoints are stored in order, and before the release', async t => {
  const leases = await client(t);
  const ended = await leases.hold('order', {}, job => {
    for (let n = 1; n <= 20; ++n) job.checkpoint({ n, text: 'ü\0' });
    return job;
  });
  assert.equal(typeof ended.token, 'bigint');
  await assert.rejects(ended.checkpoint(0), isLoss);
  assert.deepEqual(await found(leases, 'order'), ['finished', 'none', { n: 20, text: 'ü\0' }]);
});

test('every and once succeed one time', async t => {
  const leases = await client(t);
  for (const [name, options] of Object.entries(
    { leap: { every: 'CRON_TZ=UTC 0 0 29 2 *' }, migration: { once: true } })) {
    assert.equal(await leases.hold(name, options, () => 7), 7);
    await assert.rejects(leases.hold(name, options, assert.fail), { code: 'not_due' });
  }
});

// contract 599, 602
test('missed times run first, each with its date, until one fails', async t => {
  const leases = await client(t);
  const options = { every: 'CRON_TZ=Asia/Tokyo 0 2 29 2 *', missed: 'all' };
  const year = parseInt(await leases.hold('probe', options, job => job.date));
  const [first, ...missed] = [12, 8, 4, 0].map(n => `${year - n}-02-29`);
  await leasehold('run', 'missed', '--due', `${first}T02:00:00+09:00`, '--', 'true');
  const dates = [];
  const work = job => {
    if (dates.push(job.date) === 2) throw new RangeError();
    return job.date;
  };
  await assert.rejects(leases.hold('missed', options, work), RangeError);
  assert.equal(await leases.hold('missed', options, work), missed[2]);
  assert.deepEqual(dates, [missed[0], missed[1], missed[1], missed[2]]);
});

// contract 599
test('a night that was cut short is finished first, and no failure is lost', async t => {
  const leases = await client(t);
  await leasehold('run', 'cut', '--due', '2020-02-29', '--', 'sh', '-c',
    'echo 1 | leasehold checkpoint put; kill $PPID; exec sleep 60').catch(() => {});
  const work = job => { throw job.state ?? 'anew'; };
  await assert.rejects(leases.hold('cut', { every: 'CRON_TZ=UTC 0 0 29 2 *' }, work),
    { errors: [1, 'anew'] });
});

test('an exception abandons, and its message stays out of the history', async t => {
  const leases = await client(t);
  await assert.rejects(leases.hold('throws', {}, async job => {
    await job.checkpoint(1);
    throw new RangeError('secret');
  }), RangeError);
  const history = await leasehold('history', 'throws', '-o', 'json');
  assert.match(history, /its callback threw RangeError/);
  assert.doesNotMatch(history, /secret/);
  assert.deepEqual(await found(leases, 'throws'), ['abandoned', 'none', 1]);
});

test('a loss aborts the work, also after a stop', async t => {
  const leases = await client(t, { ttl: 5 });
  await assert.rejects(leases.hold('loss', {}, async job => {
    leases.stop();
    await aborted(job.stopping);
    assert(!job.lost.aborted);
    await breakLease('loss', job.token);
    try {
      await untilAborted(job.lost);
    } finally {
      await assert.rejects(job.checkpoint(1), isLoss);
    }
  }), isLoss);
});

test('a handover waits for the callback', async t => {
  const [first, second] = [await client(t, { ttl: 8 }), await client(t)];
  let successor, handover;
  await first.hold('moves', {}, async job => {
    successor = second.hold('moves', { wait: true, poll: 0.05 }, async next => {
      await handover;
      return [next.prior.reason, next.state];
    });
    handover = leasehold('handover', 'moves');
    await aborted(job.stopping);
    await sleep(1000); // The successor gets twenty chances to overlap.
    await job.checkpoint('last step');
  });
  assert.deepEqual(await successor, ['handover', 'last step']);
});

test('work that a stop aborts has not failed', async t => {
  const leases = await client(t);
  await leases.hold('stops', {}, job => {
    leases.stop();
    return untilAborted(job.stopping);
  });
  assert.deepEqual(await found(await client(t), 'stops'), ['abandoned', 'stop', undefined]);
});

test('waits take no thread, and a stop cancels them', async t => {
  const [holder, waiter] = [await client(t), await client(t)];
  await holder.hold('busy', {}, async job => {
    await assert.rejects(found(waiter, 'busy'), { code: 'lease_held' });
    const wait = assert.rejects(found(waiter, 'busy', { wait: true }), { code: 'cancelled' });
    await job.checkpoint(1);
    waiter.stop();
    await wait;
  });
});

test('jobs leave no descriptor open', async t => {
  const leases = await client(t, {}, 'memory:');
  const before = readdirSync('/proc/self/fd').length;
  for (let i = 0; i < 20; ++i) await found(leases, 'again');
  assert(readdirSync('/proc/self/fd').length <= before);
});

test('errors name what is wrong, also those of another thread', async t => {
  await assert.rejects(open('memory:', { schema: 'maybe' }), /unknown schema "maybe"/);
  await assert.rejects(open('memory:', { ttl: '5s' }), /ttl must be a number/);
  const leases = await client(t);
  await assert.rejects(leases.hold('a', () => {}), /no callback/);
  await assert.rejects(found(leases, 'a\0b'), /name must be a string/);
  await assert.rejects(found(leases, 'a', { places: -1 }), /places must be a whole/);
  await assert.rejects(found(leases, 'a', { wiat: true }), /"wiat" is unknown/);
});
