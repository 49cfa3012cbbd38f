/* SPDX-License-Identifier: Apache-2.0
 *
 * Leases for C, and for every language that can call it. Link -lleasehold_c.
 *
 * Any thread may make any call, but a signal handler may make none. Text is
 * UTF-8, times are seconds, and no output may be NULL. After a fork, the
 * child's calls on inherited handles fail, and it may open its own. No call is
 * a cancellation point: end a wait with leasehold_stop or leasehold_release. */
#ifndef LEASEHOLD_H
#define LEASEHOLD_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/** One holder on one store. */
typedef struct leasehold_client leasehold_client;

/** One run of a unit of work, from the request for its lease to the release. */
typedef struct leasehold_job leasehold_job;

/** The runs that one call with `every` makes; see leasehold_open_series. */
typedef struct leasehold_series leasehold_series;

/** What the calls return. Treat a code that is not listed as a failure. */
enum {
  LEASEHOLD_OK = 0,
  /* The lease is lost: stop working, then release the job. */
  LEASEHOLD_FENCED = 1,
  LEASEHOLD_LEASE_EXPIRED = 3,
  LEASEHOLD_LEASE_WINDOW_EXHAUSTED = 4,
  LEASEHOLD_WORK_FAILED = 35, /* it has passed its time limit */
  /* The lease was not granted. */
  LEASEHOLD_LEASE_HELD = 2,
  LEASEHOLD_CANCELLED = 16,
  LEASEHOLD_NOT_DUE = 44,
  LEASEHOLD_PAUSED = 45,
  /* No answer in time, or a shortage on this machine. Try again. */
  LEASEHOLD_UNAVAILABLE = 7,
  LEASEHOLD_UNKNOWN_OUTCOME = 8,
  LEASEHOLD_DEADLINE_EXCEEDED = 15,
  /* Trying again will not help: a person has to fix the cause. */
  LEASEHOLD_INVALID_EXIT_MODE = 5,
  LEASEHOLD_STORE_FAILED = 9,
  LEASEHOLD_INVALID_ARGUMENT = 12,
  LEASEHOLD_STATE_TOO_LARGE = 13,
  LEASEHOLD_CONFIG_INVALID = 17,
  /* The handle was closed, released or inherited through a fork. */
  LEASEHOLD_CLOSED = 42
};

/** The version of the library, as MAJOR.MINOR.PATCH. */
const char* leasehold_version(void);

/** The name of a code, such as "lease_held"; or "unknown". */
const char* leasehold_code_name(int code);

/** Explains this thread's last failure. Valid until its next call. */
const char* leasehold_message(void);

/** Opens a socket from which each read takes one warning of this process, of at
 * most 4096 bytes. The caller closes it. It replaces any earlier one, and the
 * lines on standard error. */
int leasehold_watch_log(int* descriptor);

/** Ends leasehold_watch_log. Its socket ends after the last warning. */
int leasehold_unwatch_log(void);

/* -- clients --------------------------------------------------------------- */

/** Set `size` to the size of the struct. Zero and NULL mean the default. */
typedef struct leasehold_options {
  size_t size;
  const char* holder;     /* HOST:PID:RANDOM */
  const char* contact;    /* for leasehold_find_holder; at most 512 bytes */
  const char* schema;     /* "check", "off", or "apply" as on SQLite */
  double ttl;             /* 30: how long a crash may go unnoticed */
  double store_timeout;   /* 5; on Kubernetes 12 */
  size_t max_state_bytes; /* 16 MiB */
} leasehold_options;

/** A NULL `url` means the variable LEASEHOLD_STORE. `options` may be NULL. */
int leasehold_open(const char* url, const leasehold_options* options,
                   leasehold_client** client);

/** Asks the client's jobs to stop, and cancels present and future requests. A
 * second call, as for a second signal, also cancels those that `stop_delay`
 * spares, and ends the retries of releases. */
int leasehold_stop(leasehold_client* client);

/** Puts a handler before the present one of SIGTERM, which must be a plain
 * function. `seconds` after that signal, the process then dies of it. Setting
 * another handler undoes this. */
int leasehold_die_after_term(double seconds);

/** Closes a client. Its jobs lose their leases, which lapse, but each job must
 * still be passed to leasehold_release. Waits for releases that have begun, as
 * `exit` does: until their windows end, this thread handles INT or TERM, or a
 * minute has passed. */
int leasehold_close(leasehold_client* client);

/** Waits for the releases of all clients, as leasehold_close does for one. It
 * is for a process that ends without `exit`. */
int leasehold_await_releases(void);

/** The holder of a lease. All fields are empty or zero if there is none. */
typedef struct leasehold_holder {
  int64_t token;
  double left; /* seconds, unless it is renewed or released */
  char id[513];
  char contact[513];
} leasehold_holder;

/** Who holds a lease, or leads an election. */
int leasehold_find_holder(leasehold_client* client, const char* work_id,
                          leasehold_holder* holder);

/** Ends the lease of any holder at once, for tests of a loss. That holder finds
 * out at its next renewal or checkpoint, and may work beside its successor
 * until then. Does nothing if nobody holds the lease. */
int leasehold_break(leasehold_client* client, const char* work_id);

/* -- getting a lease ------------------------------------------------------- */

/** Set `size` to the size of the struct. Zero means the default. */
typedef struct leasehold_terms {
  size_t size;
  int wait;             /* outlast other holders, pauses and outages */
  uint32_t places;      /* take one of so many places of a semaphore */
  double timeout;       /* none */
  double poll;          /* 0.05, growing to 1: between attempts */
  double at_most_every; /* fail with NOT_DUE after a more recent success */
  int64_t afresh;       /* start anew after a success, and for each `due` */
  double time_limit;    /* none: a longer run is stopped, and has failed */
  double grace;         /* 10: from the time limit to the end of renewals, and
                         * from a stop until `leasehold check` names it */
  int64_t dry_run;      /* stores nothing, and is no run */
  /* `due` is the date or time that the run is for, as in "2027-03-01" or
   * "2027-03-01T02:00:00Z". */
  const char* due;   /* fail with NOT_DUE if a run for it has succeeded */
  int64_t again;     /* run for `due` even then */
  double late_after; /* the unit is late if no success follows in this time */
  int64_t lock;      /* see leasehold_lock; only with wait, timeout and poll */
  int64_t shared;    /* with lock: see leasehold_lock_shared */
  /* A stop cancels the request for a lock or a place only after this time, so
   * that a step can end. The default is `grace` on a thread that has got a job
   * which is not released, and else none. */
  double stop_delay;
  /* A run that finds the checkpoint of a success, or of another `due`, fails
   * with INVALID_ARGUMENT unless it has `afresh` or one of these. */
  int64_t no_afresh; /* continue from any checkpoint */
  int64_t discard;   /* delete a checkpoint for which the run would fail */
  /* Both imply `afresh` and a wait for another holder, and fail with NOT_DUE
   * if the work is done, unless `again` is set. They exclude each other, `due`,
   * `at_most_every` and `places`. `every` is "hour", "day" (the date on this
   * machine) or a cron expression with its zone: "CRON_TZ=UTC 0 2 * * mon". */
  const char* every; /* succeed once in each period; late if one is missed */
  int64_t once;      /* succeed one time, also across sweeps */
  /* The caller holds this name already. It may read again or take a free place;
   * a wait for itself fails with LEASE_HELD. leasehold_acquire and the calls
   * built on it set this for a thread that has got the name from one of them.
   */
  int64_t nested;
  /* With a `series`, the job for `every` may be for an earlier time, and have a
   * sequel. Without one, an unfinished earlier time is given up. */
  leasehold_series* series;
  /* "once": finish an earlier run only if it was just cut short. "all": first
   * run each time that was missed. That needs `every` and a `series`. */
  const char* missed;
} leasehold_terms;

/** A granted lease. The job owns it. Later versions may append fields. */
typedef struct leasehold_grant {
  const char* work_id; /* of a place: NAME#1, NAME#2 and so on */
  const char* holder;
  int64_t token;
  const char* state; /* the last checkpoint, followed by a NUL; or NULL */
  size_t state_size;
  const char* prior_exit;   /* none, finished, abandoned, retired or expired */
  const char* prior_reason; /* none, handover, pause or stop */
  const char* prior_holder;
  const char* table; /* the store's, which names its SQL routines */
  const char* store; /* its kind, such as "postgresql" */
  int64_t afresh;    /* a success clears the checkpoint, as the terms imply */
  /* The date of leasehold_due in the zone of the schedule, as in "2027-03-01";
   * empty if the run has no due time. */
  const char* date;
} leasehold_grant;

/** Asks for a lease, and returns at once. `terms` may be NULL. A lease is
 * renewed from its grant to its release. Release every job, granted or not. */
int leasehold_request(leasehold_client* client, const char* work_id,
                      const leasehold_terms* terms, leasehold_job** job);

/** Waits until the request is granted or has failed. */
int leasehold_await(leasehold_job* job, const leasehold_grant** grant);

/** Calls leasehold_request and leasehold_await. After a failure there is no job
 * to release. */
int leasehold_acquire(leasehold_client* client, const char* work_id,
                      const leasehold_terms* terms, leasehold_job** job,
                      const leasehold_grant** grant);

/** Waits for a term as the leader of an election, which is a lease too. */
int leasehold_lead(leasehold_client* client, const char* name,
                   leasehold_job** job, const leasehold_grant** grant);

/** Waits for a plain lock, without limit if `timeout` is 0. As with any terms,
 * a timeout gives LEASEHOLD_DEADLINE_EXCEEDED. A lock has no checkpoint and no
 * history, ignores pauses, and needs no thread. Its token is 0 with
 * layout=locks. Its release removes its record whatever the exit mode, fails if
 * the lock was lost, and waits 5 s at most. */
int leasehold_lock(leasehold_client* client, const char* name, double timeout,
                   leasehold_job** job, const leasehold_grant** grant);

/** As leasehold_lock, for one reader. Readers hold the lock together, but never
 * beside another holder, and wait behind a writer that waits. They all have one
 * token. layout=locks has no shared locks. */
int leasehold_lock_shared(leasehold_client* client, const char* name,
                          double timeout, leasehold_job** job,
                          const leasehold_grant** grant);

/* -- holding it ------------------------------------------------------------ */

enum {
  LEASEHOLD_ON_ANSWER = 0, /* leasehold_await would not block */
  LEASEHOLD_ON_STOP = 1,   /* a stop request, or a loss */
  LEASEHOLD_ON_LOSS = 2,
  LEASEHOLD_ON_TIME_LIMIT = 3 /* or a loss */
};

/** Opens a socket that turns readable at `event` or the release, and stays so.
 * A read finds the end of the file. The caller closes it. */
int leasehold_watch(leasehold_job* job, int event, int* descriptor);

/** Sleeps until `event` or the release, for at most `seconds`. It needs no
 * descriptor. */
int leasehold_wait(leasehold_job* job, int event, double seconds,
                   int* has_come);

/** As leasehold_stop, for one job or request. */
int leasehold_stop_job(leasehold_job* job);

/** Fails if the lease is lost. Reads the clock, and never blocks. `left` is how
 * long the work may rely on the lease. `stop_reason` is "handover", "pause",
 * "stop" or "timeout" once the work should end, and else NULL. */
int leasehold_window(leasehold_job* job, double* left,
                     const char** stop_reason);

/** The time that the run is for, in seconds since the Unix epoch; or 0. A date
 * is midnight in UTC, unless the unit has a schedule. Waits for the grant as
 * leasehold_await does. */
int leasehold_due(leasehold_job* job, int64_t* seconds);

/** Stores progress and extends the lease, both or neither. Size 0 clears it.
 * This and the next two wait out an outage for as long as the lease lasts. */
int leasehold_checkpoint(leasehold_job* job, const void* state, size_t size);

/** Extends the lease now. Waits while a transaction locks its record. */
int leasehold_renew(leasehold_job* job);

/** The checkpoint that is stored now. Valid until this thread's next call. */
int leasehold_read(leasehold_job* job, const char** state, size_t* size);

enum {
  LEASEHOLD_FINISHED = 1,  /* the run is complete */
  LEASEHOLD_ABANDONED = 2, /* it has failed, or without a `failure`, stopped */
  LEASEHOLD_RETIRED = 3,   /* the unit is done for good */
  /* The work has ended, or has failed, without reading a `stop_reason`. After a
   * stop, the run counts as stopped, and the release returns CANCELLED. */
  LEASEHOLD_RETURNED = 4
};

/** Releases the lease, or ends the wait for it. `failure` is for the history,
 * and may be NULL. Unless an argument is invalid, the job is gone afterwards,
 * also if its lease was lost or the store did not answer. Waits out an outage
 * until the window ends, for a minute at most. */
int leasehold_release(leasehold_job* job, int exit_mode, const char* failure);

/* -- several runs in one call ---------------------------------------------- */

/** Begins a call with `every`, whose time is now. Put the series into the
 * terms, acquire, work and release, and repeat that while there is a sequel.
 * The call has failed if any of its runs has. A later request may fail with
 * NOT_DUE. After leasehold_stop_job, all later ones fail with CANCELLED. */
int leasehold_open_series(leasehold_series** series);

/** Whether the latest job of the series is released, and another run is to
 * follow. None follows a refusal, a stop, a loss, a retirement or a dry run,
 * nor a failure if `missed` is "all". */
int leasehold_has_sequel(leasehold_series* series, int* has_sequel);

/** Ends a series. Its jobs stay valid. */
int leasehold_close_series(leasehold_series* series);

/* -- waiting in steps ------------------------------------------------------ */

/** A call that still waits for the store. */
typedef struct leasehold_call leasehold_call;

/** As the functions without "begin", but they wait for about 20 ms at most.
 * With a result by then, they return it and set `*call` to NULL. Otherwise they
 * return 0 and a call. The outputs of a read must last as long as that call. */
int leasehold_begin_checkpoint(leasehold_job* job, const void* state,
                               size_t size, leasehold_call** call);
int leasehold_begin_renew(leasehold_job* job, leasehold_call** call);
int leasehold_begin_read(leasehold_job* job, const char** state, size_t* size,
                         leasehold_call** call);
int leasehold_begin_release(leasehold_job* job, int exit_mode,
                            const char* failure, leasehold_call** call);
int leasehold_begin_close(leasehold_client* client, leasehold_call** call);

/** Calls leasehold_request, and waits for about 20 ms at most. If the lease is
 * granted by then, it sets `*grant`. Otherwise that is NULL, and
 * leasehold_await has the answer once LEASEHOLD_ON_ANSWER has come. */
int leasehold_begin_acquire(leasehold_client* client, const char* work_id,
                            const leasehold_terms* terms, leasehold_job** job,
                            const leasehold_grant** grant);

/** Sets how long the "begin" functions and leasehold_continue wait on the
 * calling thread, instead of 20 ms. With 0 they never wait for the store, which
 * green threads need. */
int leasehold_set_step(double seconds);

/** Waits for another step, and returns as the "begin" functions do. Only one
 * thread at a time may continue a call. */
int leasehold_continue(leasehold_call** call);

/** Opens a socket that turns readable once leasehold_continue has the result,
 * or the call is left. The caller closes it. */
int leasehold_watch_call(leasehold_call* call, int* descriptor);

/** Ends the retries of a call. Never blocks. An attempt in flight may still
 * take effect; continue the call to wait for that. */
int leasehold_give_up(leasehold_call* call);

/** Ends a call without its result. A checkpoint, renewal or read is given up.
 * Releases go on, and a close or `exit` waits for them. */
int leasehold_leave(leasehold_call* call);

/* -- many waiters on one descriptor ---------------------------------------- */

/** A queue of events, for an event loop with many jobs. */
typedef struct leasehold_events leasehold_events;

/** The descriptor is readable while the queue has events. It belongs to the
 * queue: neither read nor close it. */
int leasehold_open_events(leasehold_events** events, int* descriptor);

/** As leasehold_watch and leasehold_watch_call, but the job or call enters the
 * queue once. The event of a call is LEASEHOLD_ON_ANSWER. */
int leasehold_follow(leasehold_job* job, leasehold_events* events, int event);
int leasehold_follow_call(leasehold_call* call, leasehold_events* events);

/** Adds an event of your own, for example from another thread. */
int leasehold_post_event(leasehold_events* events, void* subject, int event);

/** Takes the oldest event, and never blocks. `subject` is its job or call,
 * which may have ended since; or NULL if the queue is empty. */
int leasehold_next_event(leasehold_events* events, void** subject, int* event);

int leasehold_close_events(leasehold_events* events);

#ifdef __cplusplus
}
#endif

#endif
