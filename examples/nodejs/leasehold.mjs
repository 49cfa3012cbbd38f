// SPDX-License-Identifier: Apache-2.0
//
// Leases that this process holds itself, through the C interface.
import { createRequire } from 'node:module';
import { Socket } from 'node:net';
import { Job, failure } from './job.mjs';

export { isLoss, isOutage } from './job.mjs';

// These numbers must equal the constants in leasehold.h.
const EVENTS = { answer: 0, stop: 1, loss: 2 };
const EXITS = { finished: 1, abandoned: 2, retired: 3 };

const addon = createRequire(import.meta.url)('./addon.node');

/** Wraps a leasehold_job as the `run` object that job.mjs describes. */
function runOf(handle) {
  const sockets = [];
  // A Socket takes over the descriptor, and keeps the process alive until it is closed.
  const on = (event, then) => {
    const fd = addon.watch({ handle, event });
    sockets.push(new Socket({ fd, writable: false }).on('end', then).resume());
  };
  return {
    async grant() {
      await new Promise(resolve => on(EVENTS.answer, resolve));
      return addon.grant({ handle });
    },
    watch(notify) {
      on(EVENTS.stop, notify);
      on(EVENTS.loss, notify);
    },
    stopReason: () => addon.stopReason({ handle }),
    checkpoint: state => addon.checkpoint({ handle, state }),
    async release(exit, why) {
      for (const socket of sockets) socket.destroy();
      await addon.release({ handle, exit: EXITS[exit], failure: why });
    },
  };
}

/** Makes the runs of one call, for as long as the library says that another follows. */
async function runSeries(request, work) {
  const series = addon.openSeries({});
  const failures = [];
  let value, hasRun = false;
  try {
    do {
      const run = runOf(addon.request({ ...request, series }));
      let hasBegun = false;
      try {
        value = await Job.perform(run, job => {
          hasRun = hasBegun = true;
          return work(job);
        });
      } catch (error) {
        // Another holder may have done the later time meanwhile.
        if (hasBegun || !hasRun || error.code !== 'not_due') failures.push(error);
      }
    } while (addon.hasSequel({ handle: series }));
  } catch (error) {
    failures.push(error);
  } finally {
    addon.closeSeries({ handle: series });
  }
  if (failures.length > 1) throw new AggregateError(failures, `runs of "${request.name}" have failed`);
  if (failures.length > 0) throw failures[0];
  return value;
}

function allow(names, options) {
  const unknown = Object.keys(options).find(name => !names.includes(name));
  if (unknown) {
    throw failure('invalid_argument', `option "${unknown}" is unknown; use ${names.join(', ')}`);
  }
}

/** Opens a store for one holder. Without `url`, it opens the store in LEASEHOLD_STORE. */
export async function open(url, settings = {}) {
  allow(['holder', 'contact', 'schema', 'ttl', 'storeTimeout'], settings);
  const handle = await addon.open({ ...settings, url });
  return {
    /** Holds the lease `name` until `work(job)` has settled. With `every`, earlier times may run first. */
    async hold(name, options, work) {
      if (typeof work !== 'function') {
        throw failure('invalid_argument', 'no callback; call hold(name, {}, async job => ...)');
      }
      allow(['wait', 'timeout', 'poll', 'places', 'atMostEvery', 'afresh', 'every', 'missed', 'once'],
        options);
      const flags = { wait: options.wait ? 1 : 0, afresh: options.afresh ? 1 : 0,
        noAfresh: options.afresh === false ? 1 : 0, once: options.once ? 1 : 0 };
      return runSeries({ ...options, ...flags, handle, name }, work);
    },
    /** Asks all jobs to stop, and cancels present and future waits. A second call gives up pending releases. */
    stop: () => addon.stop({ handle }),
    /** Waits for releases that have begun. Jobs that still run lose their leases. */
    async close() {
      await addon.close({ handle });
    },
  };
}
