// SPDX-License-Identifier: Apache-2.0
//
// The lease that `leasehold pool`, `run` or `lead` holds for this process.
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Job, failure, isOutage } from './job.mjs';

const STOP_SIGNALS = ['SIGTERM', 'SIGINT'];
// How long to wait for a missing socket. A pool recreates a socket file that was deleted.
const SOCKET_RETURN_MS = 3000;
const OUTAGE_EXIT_CODE = 69;
const RETRY_MS = 30_000;

const variable = name => process.env[`LEASEHOLD_${name}`] ?? '';

async function exchange(path, line) {
  const end = performance.now() + SOCKET_RETURN_MS;
  while (!existsSync(path) && performance.now() < end) await sleep(50);
  const socket = connect(path).setEncoding('utf8');
  socket.write(`${line}\n`);
  let reply = '';
  for await (const part of socket) {
    reply += part;
    if (part.endsWith('\n')) break;
  }
  return JSON.parse(reply);
}

async function ask(request) {
  const path = variable('SOCKET');
  const reply = await exchange(path, JSON.stringify(request)).catch(error => {
    throw ['ENOENT', 'ECONNREFUSED'].includes(error.code)
      ? failure('lease_expired', `this run is over: ${error.message}; stop working`)
      : failure('unknown_outcome', `LEASEHOLD_SOCKET "${path}" gave no reply`);
  });
  if (reply.ok) return reply;
  const code = reply.exit_code === OUTAGE_EXIT_CODE ? 'unknown_outcome' : reply.error;
  throw failure(code, reply.message);
}

/** Tries again if the pool is overloaded or gives no reply. */
async function withRetries(call) {
  const end = performance.now() + RETRY_MS;
  for (let pause = 100; ; pause = Math.min(2 * pause, 1000)) {
    try {
      return await call();
    } catch (error) {
      if (!isOutage(error) || performance.now() + pause > end) throw error;
    }
    await sleep(pause);
  }
}

/** The `run` object that job.mjs describes, implemented on the pool's checkpoint socket. */
class PoolRun {
  exit;
  #isSignalled = false;
  #unwatch;

  async grant() {
    const stored = await withRetries(() => ask({ op: 'get' }));
    return {
      workId: variable('WORK_ID'),
      token: BigInt(variable('TOKEN')),
      date: variable('DATE'),
      state: Buffer.from(stored.state_base64 ?? '', 'base64').toString(),
      prior: {
        exit: variable('PRIOR_EXIT'),
        reason: variable('PRIOR_REASON'),
        holder: variable('PRIOR_HOLDER'),
      },
    };
  }

  watch(notify) {
    const onSignal = () => {
      this.#isSignalled = true;
      notify();
    };
    for (const name of STOP_SIGNALS) process.on(name, onSignal);
    // Polls for a loss that comes after the stop signal. The timer also keeps the process alive.
    const timer = setInterval(() => this.#isSignalled && notify(), 250);
    this.#unwatch = () => {
      clearInterval(timer);
      for (const name of STOP_SIGNALS) process.off(name, onSignal);
    };
  }

  async stopReason() {
    const reply = await withRetries(() => ask({ op: 'window' }));
    if (reply.window_left_seconds <= 0 || reply.stop_reason === 'lost') {
      throw failure('lease_window_exhausted',
        `the lease of "${variable('WORK_ID')}" is lost; stop working`);
    }
    return reply.stop_reason ?? (this.#isSignalled ? 'stop' : '');
  }

  checkpoint(state) {
    return withRetries(async () => {
      if (this.#isSignalled) await this.stopReason(); // Throws if the signal meant a lost lease.
      return ask({ op: 'put', state });
    });
  }

  /** Only notes the exit mode. The pool releases the lease, according to the process's exit code. */
  async release(exit) {
    this.exit = exit;
    this.#unwatch?.();
  }
}

/** Runs `work` under the pool's lease. After `job.retire()`, the exit code is `retiredExit`. */
export async function currentJob({ retiredExit }, work) {
  if (!variable('SOCKET')) {
    throw failure('config_invalid',
      'LEASEHOLD_SOCKET is not set; start this with `leasehold pool` or `run`');
  }
  const run = new PoolRun();
  const result = await Job.perform(run, work);
  if (run.exit === 'retired') {
    if (retiredExit === undefined) {
      throw failure('config_invalid',
        "job.retire() needs the option retiredExit, a code from the pool's exit-codes.retired");
    }
    process.exitCode = retiredExit;
  }
  return result;
}
