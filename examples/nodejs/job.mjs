// SPDX-License-Identifier: Apache-2.0
//
// A Job is what the work sees of its lease. The lease is held by the library
// (leasehold.mjs) or by a pool (pool.mjs). Both supply a `run` with these methods:
//
//   grant()                 {workId, token, date, state, prior}
//   watch(notify)           calls `notify` when a stop or a loss may have come
//   stopReason()            a string if the work should end; throws after a loss
//   checkpoint(state)       stores a string, also after an outage
//   release(exit, failure)  also ends the watch

const LOSSES = ['fenced', 'lease_expired', 'lease_window_exhausted'];
const OUTAGES = ['unavailable', 'unknown_outcome', 'deadline_exceeded'];

export const isLoss = error => LOSSES.includes(error?.code);
export const isOutage = error => OUTAGES.includes(error?.code);
export const failure = (code, message) => Object.assign(new Error(message), { code });
const ignore = () => {};

export class Job {
  #run;
  #state;
  #lost = new AbortController();
  #stopping = new AbortController();
  #writes = Promise.resolve();
  #isRetired = false;

  /** Aborted when the lease is lost, or the callback has ended. */
  lost = this.#lost.signal;

  /** Aborted by a request to stop, and whenever `lost` is aborted. */
  stopping = this.#stopping.signal;

  /** Calls `work` once the lease is granted, and releases the lease when `work` has settled. */
  static async perform(run, work) {
    let job, result;
    try {
      job = new Job(run, await run.grant());
      run.watch(() => job.check().catch(ignore));
      await job.check();
      result = await job.#call(work);
    } catch (error) {
      // Record only the error's name, because every reader of the history would see its message.
      const why = `its callback threw ${error instanceof Error ? error.name : 'a value'}`;
      await run.release('abandoned', why).catch(ignore);
      throw error;
    }
    await run.release(result.exit);
    return result.value;
  }

  constructor(run, { workId, token, date, state, prior }) {
    Object.assign(this, { workId, token, prior, date: date || undefined });
    this.#run = run;
    this.#state = state;
  }

  /** The last checkpoint, of this or an earlier holder; or undefined. */
  get state() {
    try {
      return this.#state ? JSON.parse(this.#state) : undefined;
    } catch {
      throw failure('state_unreadable',
        `the checkpoint of "${this.workId}" is not JSON; look at it with leasehold show`);
    }
  }

  /** Brings both signals up to date, and rejects if the lease is lost. */
  async check() {
    const reason = await this.#whileHeld(() => this.#run.stopReason());
    if (reason) {
      this.#stopping.abort(failure('cancelled', `"${this.workId}" is asked to end: ${reason}`));
    }
  }

  /** Stores progress as JSON, and extends the lease. undefined clears it. */
  async checkpoint(value) {
    const state = JSON.stringify(value) ?? '';
    // Writes are queued, so that no write overtakes an earlier one.
    const write = this.#writes.then(() => this.#whileHeld(() => this.#run.checkpoint(state)));
    this.#writes = write.catch(ignore);
    await write;
    this.#state = state;
  }

  /** Records, when the callback returns, that the unit is done for good. */
  retire() {
    this.#isRetired = true;
  }

  async #call(work) {
    try {
      const value = await this.#untilStopped(work);
      const exit = this.stopping.aborted ? 'abandoned' : 'finished';
      await this.check();
      return { value, exit: this.#isRetired ? 'retired' : exit };
    } finally {
      await this.#writes;
      this.#lose(failure('lease_expired',
        `the callback that held "${this.workId}" has ended; stop working`));
    }
  }

  /** Calls `work`. An error that one of the job's signals has caused is not a failure. */
  async #untilStopped(work) {
    try {
      return await work(this);
    } catch (error) {
      const isCause = x => x.aborted && [error, error?.cause].includes(x.reason);
      if (![this.stopping, this.lost].some(isCause)) throw error;
    }
  }

  async #whileHeld(call) {
    try {
      this.lost.throwIfAborted();
      return await call();
    } catch (error) {
      if (isLoss(error)) this.#lose(error);
      throw error;
    }
  }

  #lose(error) {
    this.#lost.abort(error);
    this.#stopping.abort(error);
  }
}
