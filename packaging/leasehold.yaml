# leasehold.yaml with every option. An option that is not commented out is
# either required or set to its default, unless noted. Check the file with:
#   leasehold config check -c leasehold.yaml

# Version of the file format.
version: 1
# This process's holder ID. The default is host:pid:random.
# node:
#   holder: node-a

store:
  # Where leases are kept: postgresql://, mysql://, redis://, etcd://,
  # kubernetes:, soci:, sqlite:/// (one machine, local disk), memory:, or
  # leasehold:// for a node.
  url: sqlite:///var/lib/leasehold/leases.db
  # A file with the URL, for one that has a password. Its login is read again
  # after a refused login and after HUP.
  # url-file: /run/secrets/store-url
  # A file that contains only the password, not percent-encoded. It is read
  # again after a refused login and after HUP.
  # password-file: /run/secrets/store-password
  # A command that prints the password, for tokens that expire. It runs at
  # startup, after a refused login and after HUP, and is killed after 10s.
  # password-command: [gcloud, sql, generate-login-token]
  # The table name, optionally qualified by a schema (PostgreSQL) or a database
  # (MySQL).
  table: leasehold_leases
  # Whether a start checks the table, also creates it (apply), or does neither
  # (off). The default is check.
  schema: apply
  # Number of sessions for ordinary requests. Renewals have their own.
  sessions: 2
  # Timeout for one request to the store. The default is 12s on Kubernetes, and
  # is lowered to fit a short ttl.
  # timeout: 3s

# For all pools and elections; each may override them.
defaults:
  # How long a lease lasts without renewal, and so how long a crash can go
  # unnoticed. Below 250ms, set renew as well.
  ttl: 30s
  # Interval between renewals. The default is ttl / 2.
  # renew: 5s
  # Taken off the lease window for clock drift. The default is the smaller of
  # 500ms and ttl / 20.
  # margin: 100ms
  retry:
    # Delay before retrying an unanswered renewal; it doubles each time.
    first: 100ms
    # Longest delay between renewal retries.
    max: 5s
    # Largest fraction added at random to a retry delay.
    jitter: 0.2
  # Delay before trying again when another holder has the lease.
  idle: 1s
  # Delay after a success. In a pool it applies to all processes; in an
  # election, to the last leader.
  # rerun: 1s
  # Delay after a failure; in a pool it applies to all members. A pool also
  # takes {first: 10s, max: 10m}, which doubles with each failure. With a
  # schedule, that is the default, up to its interval.
  backoff: 1s
  # How long a stop waits for an unavailable store to take a release, within
  # the lease window.
  cleanup: 1m
  # This process's address, which `leasehold where` prints for its leases.
  # contact: http://node-a:8080
  stop:
    # The signal that asks a command to stop.
    signal: TERM
    # Whether stop.signal goes to the command alone, which then stops its own
    # children, as nginx does. KILL still reaches all.
    spare-children: false
    # How long a command has to stop before it is killed, within its lease.
    grace: 10s
    # Ends work outside the process tree of a stopped command, such as a
    # container. It must exit with 0 once that work is gone. {work} is the work
    # ID.
    # command: [docker, stop, "job-{work}"]

pools:
    # The pool's name. Processes share the units of pools with the same name.
  - name: shards
    work:
      # The units of work, as a list of work IDs.
      list: [eu, us]
      # The units of work, as a pattern with one numeric range. Leading zeros
      # are kept.
      # range: shard-{0..15}
      # A UTF-8 file with one work ID per line, read at startup, on HUP and at
      # each due time. Surrounding spaces are ignored, and lines that start
      # with # are comments. IDs may be quoted as in CSV.
      # file: /etc/leasehold/tenants
      # A command that prints work IDs as in work.file. It runs at startup, on
      # HUP, after work.every and at each due time. If it fails, the pool keeps
      # its units, but starts none for a new due time. If it prints nothing
      # twice, 10s apart, all units stop.
      # command: [psql, -Atc, select id from tenants]
      # Delay between runs of work.command. By default it runs again only on
      # HUP and at due times.
      # every: 1m
      # Put before each listed name to make its work ID, so that pools can list
      # the same names. LEASEHOLD_WORK_NAME has the plain name.
      # prefix: invoices/
    # How many units this process works on at once; 0 means no limit.
    max-held: 0
    # How processes divide the units. greedy: take all that are free, but leave
    # some to processes that have none. even: take only a fair share. move:
    # also hand running work over to restore the balance. The default is
    # greedy, or even if weight is set.
    # share: move
    # This process's share, relative to the others. The default is 1.
    # weight: 2
    # When each unit runs, as the five fields of a crontab line, or a list of
    # such lines. A unit succeeds once for each due time. Replaces rerun.
    # schedule:
    #   cron: "0 2 * * *"
    # The time zone of schedule.cron. It may be left out only if UTC and this
    # machine's zone give the same times.
    #   timezone: Europe/Berlin
    # Whether one run makes up for missed due times (once, the default), the
    # unit waits for the next (skip), or each gets a run, oldest first (all).
    #   missed: skip
    # Each unit starts up to this long after its due time, always with the same
    # delay.
    #   jitter: 5m
    # How long after its due time a run may still begin or be retried. Off by
    # default.
    #   deadline: 4h
    # The name of another pool. A unit runs for a due time only once all units
    # of that pool have succeeded for it, or have retired. Without
    # schedule.cron, this pool takes the due times of the other.
    # after: import
    # Whether a unit runs only after `leasehold trigger`. Replaces rerun. It
    # then gets one attempt, unless attempts is set.
    only-triggered: false
    # Whether a run drops the checkpoint of a success or of another due time.
    # The default is true in a pool with due times. Otherwise a pool with rerun
    # or only-triggered refuses such a run, and any other continues.
    # afresh: true
    # How long after its due time a unit without a success is late. By default,
    # it must begin within a tenth of its interval, at most an hour.
    # late-after: 3h
    # How many units run at once in all processes together. No limit by
    # default.
    # semaphore:
    #   places: 3
    # Pools, run and lock share the places of one name. The default is the
    # pool's name.
    #   name: database
    # How long running work may go on before stop.signal, when the pool stops
    # or drops its unit. Nothing new starts meanwhile. The default is
    # stop.grace for a scheduled run without a checkpoint, and otherwise 0.
    # stop:
    #   finish: 10m
    run:
      # The program and its arguments, without a shell. {work} is the work ID.
      command: [/bin/echo, "{work}"]
      # The command's user, by name or number. It gets that user's groups and
      # HOME, and inherits only a few variables. This needs root; for systemd,
      # see docs/reference/deployment.md.
      # user: nobody
      # Working directory of the command.
      # directory: /var/lib/shards
      # Variables to set for the command. Names that start with LEASEHOLD_ are
      # reserved.
      # environment: {MODE: batch}
      # Variables that the command inherits even if the store's settings use
      # them or run.user is set. A * matches any characters. See
      # docs/reference/security.md.
      # pass-environment: [PGPASSWORD, "AWS_*"]
      # Where the command's output goes. In {file: PATH}, {work} is the work
      # ID; several units need it.
      output: prefix
      # Exit codes that mean the work is done for good.
      # exit-codes:
      #   retired: [10]
      # Exit codes that mean the work failed and retrying will not help.
      #   permanent: [11, 12]
      # Exit codes that mean success even after the stop signal. Name 0 only if
      # unfinished work never exits with it.
      #   completed: [0]
      # Whether the history keeps the last 400 bytes or so of a failed
      # command's standard error. All readers of the store or the status page
      # see them, secrets included.
      keep-stderr: false
    checkpoint:
      # Size limit for a checkpoint; larger ones are refused.
      max-size: 16MiB
      # Minimum time between the checkpoints of a run. An earlier one waits; if
      # several are waiting, only the latest is stored.
      min-interval: 0
    # A run that stores no checkpoint for this long is stopped, and has failed.
    # Off by default.
    # progress:
    #   within: 10m
    # A run that lasts longer is stopped, and has failed. Off by default.
    # timeout: 2h
    # How many runs may fail for one due time. The unit then shows as failed
    # until its next. No limit by default.
    # attempts: 4
    quarantine:
      # After this many failures, crashes or timeouts in a row without a new
      # checkpoint, a unit waits for `leasehold trigger` or `leasehold reset`.
      # 0 means never.
      after: 0
    # Runs on one member, for up to 30s, when a unit has used up its attempts,
    # is quarantined or fails permanently. {work} is replaced by the work ID;
    # docs/reference/failures.md lists its variables.
    # on-failure: [/bin/echo, "{work} has failed"]

elections:
    # The name of the election, and the work ID of its lease.
  - name: scheduler
    run:
      # The program and its arguments, without a shell. {work} is the work ID.
      command: [/bin/echo, "leading as {work}"]
      # The command's user, by name or number. It gets that user's groups and
      # HOME, and inherits only a few variables. This needs root; for systemd,
      # see docs/reference/deployment.md.
      # user: nobody
      # Working directory of the command.
      # directory: /var/lib/shards
      # Variables to set for the command. Names that start with LEASEHOLD_ are
      # reserved.
      # environment: {MODE: batch}
      # Variables that the command inherits even if the store's settings use
      # them or run.user is set. A * matches any characters. See
      # docs/reference/security.md.
      # pass-environment: [PGPASSWORD, "AWS_*"]
      # Where the command's output goes. In {file: PATH}, {work} is the work
      # ID; several units need it.
      output: prefix
      # Exit codes that mean the work is done for good.
      # exit-codes:
      #   retired: [10]
      # Exit codes that mean the work failed and retrying will not help.
      #   permanent: [11, 12]
      # Exit codes that mean success even after the stop signal. Name 0 only if
      # unfinished work never exits with it.
      #   completed: [0]
      # Whether the history keeps the last 400 bytes or so of a failed
      # command's standard error. All readers of the store or the status page
      # see them, secrets included.
      keep-stderr: false
    checkpoint:
      # Size limit for a checkpoint; larger ones are refused.
      max-size: 16MiB
      # Minimum time between the checkpoints of a run. An earlier one waits; if
      # several are waiting, only the latest is stored.
      min-interval: 0
    # A run that stores no checkpoint for this long is stopped, and has failed.
    # Off by default.
    # progress:
    #   within: 10m

sweep:
  # Delete records of retired work that have not changed for this long. A
  # deleted unit that comes back starts from scratch. Off by default.
  # older: 30d
  # Delay between sweeps.
  every: 1h
  # Whether to also delete expired leases that nobody took over, along with
  # their checkpoints.
  include-expired: false
  # Under these prefixes, old records and their checkpoints are deleted
  # whatever their exit. A pool's unit stays until it is removed.
  # all-under: [upload-, lock-]
  # Whether to delete nothing, and only log how many records would go.
  dry-run: false

network:
  # The ADDRESS:PORT on which to serve the store to processes with a
  # leasehold:// URL; port 0 picks a free port. Any address other than loopback
  # needs TLS. Off by default.
  # listen: 127.0.0.1:4800
  # The PEM file of the authority that signs the certificates of clients.
  # tls:
  #   ca: /etc/leasehold/ca.pem
  # The node's certificate in PEM format, for the names that clients use.
  #   certificate: /etc/leasehold/node.pem
  # The node's private key in PEM format, without a passphrase.
  #   key: /etc/leasehold/node.key
  # Without TLS, the local users to serve besides the node's own and root:
  # names, IDs, or "*" for all.
  # users: [nobody, 1000]
  # Clients can act only as holders whose ID starts with this.
  # holder-prefix: billing-
  # Clients can see and change only work whose ID starts with one of these.
  # work-prefixes: [billing/]
  # How many connections the node serves. A client uses up to five.
  max-connections: 4096
  # Size limit for the checkpoints of clients.
  max-checkpoint-size: 16MiB

http:
  # The ADDRESS:PORT for metrics, health checks and the status page; port 0
  # picks a free port. There is no authentication. Off by default.
  # listen: 127.0.0.1:9470
  # Names to accept in the Host header, besides IP addresses, names without a
  # dot and this machine's name. That prevents DNS rebinding.
  # hosts: [leases.example.com]
  # Whether to serve the status page as well as metrics and health checks.
  page: true

log:
  # How much to log.
  level: info
  # The log format; auto is text on a terminal and json otherwise.
  format: auto
