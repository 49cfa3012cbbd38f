# leasehold.yaml with every option. An option that is not commented out is
# either required or set to its default, unless noted. Check the file with:
#   leasehold config check -c leasehold.yaml

# Version of the file format.
version: 1
# This process's holder ID in the store. The default is built from the host
# name, the process ID and a random suffix.
# node:
#   holder: node-a

store:
  # Where leases are kept: postgresql://, mysql://, redis://, etcd://,
  # kubernetes:, soci:, sqlite:///, memory:, or leasehold:// for a node. SQLite
  # is for one machine and a local disk; several machines need a server or a
  # node.
  url: sqlite:///var/lib/leasehold/leases.db
  # A file that contains the URL. Use it if the URL has a password. Its user
  # and password are read again after a refused login and after HUP.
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
  # What to do with the table at startup: check it, create it if needed
  # (apply), or nothing (off). The default is check.
  schema: apply
  # Number of sessions for ordinary requests. Renewals have their own.
  sessions: 2
  # Timeout for one request to the store. The default is 12s on Kubernetes, and
  # is lowered to fit a short ttl.
  timeout: 3s

# For all pools and elections; each may override them.
defaults:
  # How long a lease lasts without renewal, and so how long a crash can go
  # unnoticed. Below 250ms, set renew as well.
  ttl: 30s
  # Interval between renewals. The default is ttl / 2.
  # renew: 5s
  # Subtracted from the lease window to allow for clock drift. The default is
  # the smaller of 500ms and ttl / 20.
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
  # Delay before the work runs again after a success. In a pool it applies to
  # all processes; in an election, to the last leader only.
  # rerun: 1s
  # Delay before the work runs again after a failure; in a pool, on any member.
  # There, {first: 10s, max: 10m} doubles it with each failure in a row. That
  # is the default with a schedule, up to its interval.
  backoff: 1s
  # How long a stop waits for the release of a run while the store is away. It
  # never waits beyond the lease window.
  cleanup: 1m
  # The address at which this process can be reached. It is published with each
  # lease, and `leasehold where` prints it.
  # contact: http://node-a:8080
  stop:
    # The signal that asks a command to stop.
    signal: TERM
    # Whether stop.signal goes to the command alone, and not to its
    # descendants. That suits a command that stops its own children, such as
    # gunicorn or nginx. KILL still reaches all.
    spare-children: false
    # How long a command has to stop before it is killed. The grace period
    # never outlasts the lease.
    grace: 10s
    # Runs when the command is stopped, to end work outside its process tree,
    # such as a container or a job on another host. It must exit with 0 once
    # that work is gone. {work} is replaced by the work ID.
    # command: [docker, stop, "job-{work}"]

pools:
    # The name of the pool in logs and metrics. Processes share the units of
    # pools that have the same name.
  - name: shards
    work:
      # The units of work, as a list of work IDs.
      list: [eu, us]
      # The units of work, as a pattern with one numeric range. Leading zeros
      # are kept.
      # range: shard-{0..15}
      # A UTF-8 file with one work ID per line, read at startup and on HUP.
      # Surrounding spaces are ignored, and lines that start with # are
      # comments. IDs may be quoted as in CSV.
      # file: /etc/leasehold/tenants
      # A command that prints work IDs in the format of work.file. It runs at
      # startup, on HUP and at the interval work.every. If it fails, the pool
      # keeps its current units. If it prints nothing, not even a comment, it
      # is run again 10s later before all units are stopped.
      # command: [psql, -Atc, select id from tenants]
      # Delay between runs of work.command. By default it runs again only on
      # HUP.
      # every: 1m
      # Text that is put before each listed name to make its work ID. It keeps
      # pools apart that list the same names. The command finds the name
      # without it in LEASEHOLD_WORK_NAME.
      # prefix: invoices/
    # How many units this process works on at once; 0 means no limit.
    max-held: 0
    # How processes divide the units. greedy: take all that are free, but leave
    # some to processes that have none. even: take only a fair share. move:
    # also hand running work over to restore the balance. The default is
    # greedy, or even if weight is set.
    # share: move
    # The size of this process's share, relative to the others. A process
    # without a weight counts as 1.
    # weight: 2
    # When each unit runs, as the five fields of a crontab line, or a list of
    # such lines. Each due time is one successful run among all processes.
    # Replaces rerun.
    # schedule:
    #   cron: "0 2 * * *"
    # The time zone of schedule.cron. The default is UTC.
    #   timezone: Europe/Berlin
    # What to do about due times at which a unit could not start: make up for
    # them with one run (once, the default), or wait for the next (skip).
    #   missed: skip
    # Each unit starts up to this long after its due time. Its delay follows
    # from its work ID, and is the same each time.
    #   jitter: 5m
    # So long after a due time, no run begins or is retried for it. A run that
    # has begun goes on. Off by default.
    #   deadline: 4h
    # Whether a unit runs only after `leasehold trigger`. Replaces rerun. It
    # then gets one attempt, unless attempts is set.
    only-triggered: false
    # Whether a run starts without the checkpoint of a success, or of another
    # due time. If this is not set, a pool with schedule, rerun or
    # only-triggered refuses such a run, and any other pool continues.
    # afresh: true
    # A unit is late if it has not succeeded this long after it was due. By
    # default it is late if it has not begun after a tenth of its interval, or
    # an hour at most.
    # late-after: 3h
    # How many units run at once in all processes together. No limit by
    # default.
    # semaphore:
    #   places: 3
    # Pools, and run or lock with --places, share the places of one name. The
    # default is the name of the pool.
    #   name: database
    # When the pool stops or drops a unit, how long running work may go on
    # before it gets stop.signal. Nothing new starts meanwhile.
    # stop:
    #   finish: 10m
    run:
      # The program and its arguments. {work} is replaced by the work ID. No
      # shell is involved.
      command: [/bin/echo, "{work}"]
      # The user to run the command as, by name or number. The command gets
      # that user's groups and HOME, and inherits only a few variables. Only
      # root may name another user. The systemd units need a drop-in for this:
      # see docs/reference/deployment.md.
      # user: nobody
      # Working directory of the command.
      # directory: /var/lib/shards
      # Variables to set for the command, in addition to the inherited ones.
      # Names that start with LEASEHOLD_ are reserved.
      # environment: {MODE: batch}
      # Variables that the command inherits even if the store's settings use
      # them or run.user is set. A * matches any characters. See
      # docs/reference/security.md.
      # pass-environment: [PGPASSWORD, "AWS_*"]
      # Where the command's output goes: prefix, inherit, discard, or {file:
      # PATH}. {work} in PATH is replaced by the work ID, and is required if
      # there are several units of work.
      output: prefix
      # Exit codes that mean the work is done for good.
      # exit-codes:
      #   retired: [10]
      # Exit codes that mean the work failed and retrying will not help.
      #   permanent: [11, 12]
      # Exit codes that mean success even after the stop signal, so that the
      # run is not repeated. Name 0 only if unfinished work never exits with
      # it.
      #   completed: [0]
      # Whether the history keeps the last 400 bytes or so that a failed
      # command wrote to standard error. All who can read the store or the
      # status page see them, secrets included.
      keep-stderr: false
    checkpoint:
      # Size limit for a checkpoint; larger ones are refused.
      max-size: 16MiB
      # Minimum time between the checkpoints of a run. An earlier one waits; if
      # several are waiting, only the latest is stored.
      min-interval: 0
    # If a run stores no checkpoint for this long, it is stopped and its lease
    # is released as after a failure. Off by default.
    # progress:
    #   within: 10m
    # A run that lasts longer is stopped, and has failed. Off by default.
    # timeout: 2h
    # After this many failed runs for one due time, the unit shows as failed
    # and waits for its next. No limit by default.
    # attempts: 4
    quarantine:
      # If a unit fails, crashes or times out this many times in a row without
      # storing a new checkpoint, no pool runs it until `leasehold trigger` or
      # `leasehold reset`. 0 means never.
      after: 0
    # Runs on one member, for up to 30s, when a unit has used up its attempts,
    # is quarantined or fails permanently. {work} is replaced by the work ID;
    # docs/reference/failures.md lists its variables.
    # on-failure: [/bin/echo, "{work} has failed"]

elections:
    # The name of the election, and the work ID of its lease.
  - name: scheduler
    run:
      # The program and its arguments. {work} is replaced by the work ID. No
      # shell is involved.
      command: [/bin/echo, "leading as {work}"]
      # The user to run the command as, by name or number. The command gets
      # that user's groups and HOME, and inherits only a few variables. Only
      # root may name another user. The systemd units need a drop-in for this:
      # see docs/reference/deployment.md.
      # user: nobody
      # Working directory of the command.
      # directory: /var/lib/shards
      # Variables to set for the command, in addition to the inherited ones.
      # Names that start with LEASEHOLD_ are reserved.
      # environment: {MODE: batch}
      # Variables that the command inherits even if the store's settings use
      # them or run.user is set. A * matches any characters. See
      # docs/reference/security.md.
      # pass-environment: [PGPASSWORD, "AWS_*"]
      # Where the command's output goes: prefix, inherit, discard, or {file:
      # PATH}. {work} in PATH is replaced by the work ID, and is required if
      # there are several units of work.
      output: prefix
      # Exit codes that mean the work is done for good.
      # exit-codes:
      #   retired: [10]
      # Exit codes that mean the work failed and retrying will not help.
      #   permanent: [11, 12]
      # Exit codes that mean success even after the stop signal, so that the
      # run is not repeated. Name 0 only if unfinished work never exits with
      # it.
      #   completed: [0]
      # Whether the history keeps the last 400 bytes or so that a failed
      # command wrote to standard error. All who can read the store or the
      # status page see them, secrets included.
      keep-stderr: false
    checkpoint:
      # Size limit for a checkpoint; larger ones are refused.
      max-size: 16MiB
      # Minimum time between the checkpoints of a run. An earlier one waits; if
      # several are waiting, only the latest is stored.
      min-interval: 0
    # If a run stores no checkpoint for this long, it is stopped and its lease
    # is released as after a failure. Off by default.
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
  # Prefixes of work IDs under which old records are deleted with their
  # checkpoints, whatever their exit. A unit of a pool stays until its removal
  # is recorded. Off by default.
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
  # Without TLS, the node serves only its own user, root, and these users of
  # the machine. Each is a name or an ID, and "*" stands for all.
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
  # Extra names to accept in the Host header. IP addresses, names without a dot
  # and this machine's name are always accepted. Other names are refused to
  # prevent DNS rebinding.
  # hosts: [leases.example.com]
  # Whether to serve the status page as well as metrics and health checks.
  page: true

log:
  # How much to log.
  level: info
  # The log format; auto is text on a terminal and json otherwise.
  format: auto
