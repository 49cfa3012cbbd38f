// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { open } from './leasehold.mjs';

export const STORE = 'sqlite:leases.db';

export const execute = promisify(execFile);
export const aborted = signal => signal.aborted || once(signal, 'abort');
export const leasehold = async (...words) =>
  (await execute('leasehold', ['--store', STORE, '--yes', ...words])).stdout;
export const breakLease = (name, token) =>
  leasehold('break', name, '--expect-token', token, '--reason', 'a test');

/** A client that lasts as long as the test `t`. */
export async function client(t, options = {}, url = STORE) {
  const leases = await open(url, options);
  t.after(leases.close);
  return leases;
}

/** What the next holder of `name` finds. */
export const found = (leases, name, options = {}) => leases.hold(name,
  { afresh: false, ...options }, ({ prior, state }) => [prior.exit, prior.reason, state]);

/** A process that lasts at most as long as the test `t`. */
export function start(t, program, ...words) {
  const child = spawn(program, words);
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', x => output += x);
  t.after(() => child.kill('SIGKILL'));
  return {
    input: child.stdin,
    numbers: label => [...output.matchAll(`${label} (\\d+)`)].map(x => Number(x[1])),
    async says(pattern) {
      for (const end = performance.now() + 60_000; !pattern.test(output); await sleep(10)) {
        assert(performance.now() < end, `no ${pattern} in: ${output}`);
      }
    },
    async exitCode(signal) {
      if (signal) child.kill(signal);
      return (await closed)[0];
    },
  };
}
