# Every option, most of them with their default.
version: 1

node:
  holder: node-a                 # left out: host, process and chance

store:
  url: sqlite:///tmp/leases.db   # or url-file, for URLs with a password
  # password-file: password      # for a server; or password-command
  table: leasehold_leases
  schema: check                  # check, apply or off
  sessions: 2
  timeout: 3s

defaults:                        # for all pools; each may override
  ttl: 30s
  renew: 15s
  margin: 500ms
  retry: {first: 100ms, max: 5s, jitter: 0.2}
  idle: 1s
  rerun: 1s
  backoff: 1s
  cleanup: 5s
  stop: {signal: TERM, grace: 10s}

pools:
  - name: shards
    work: {range: "shard-{00..15}"}
    max-held: 4
    share: move
    weight: 2
    contact: http://node-a:8080
    ttl: 20s
    renew: 5s
    margin: 100ms
    retry: {first: 50ms, max: 2s, jitter: 0}
    idle: 500ms
    rerun: 1h
    backoff: 30s
    cleanup: 3s
    stop: {signal: SIGINT, spare-children: true, grace: 2s, command: [/bin/echo, "{work}"]}
    run:
      command: [/bin/echo, "{work}"]
      directory: /tmp
      environment: {MODE: batch}
      pass-environment: [PGPASSWORD, "AWS_*"]
      output: prefix             # inherit, discard, or {file: PATH}
      exit-codes: {retired: [10], permanent: [11, 12], completed: [0]}
      keep-stderr: true
    checkpoint: {max-size: 1MiB}
  - name: regions
    work: {list: [eu, us]}
    schedule: {cron: "0 2 * * *", timezone: Europe/Berlin, missed: skip, jitter: 5m}
    after: shards
    backoff: {first: 10s, max: 10m}
    attempts: 4
    timeout: 2h
    on-failure: [/bin/echo, "{work}"]
    semaphore: {places: 3, name: database}
    stop: {finish: 10m}
    run: {command: [echo], output: {file: "/tmp/{work}.log"}}

sweep: {older: 30d, every: 1h, include-expired: false, all-under: [upload-], dry-run: false}   # left out: off

network:
  listen: 127.0.0.1:4800         # left out: the store is not served
  users: [nobody, 1000]
  holder-prefix: billing-
  work-prefixes: [billing/]
  max-connections: 500
  max-checkpoint-size: 1MiB

http:
  listen: 127.0.0.1:9470         # left out: no metrics, health checks and page
  hosts: [leases.example.com]    # names of this machine that it does not know
  page: true

log:
  level: info
  format: auto
