# Runs worker.mjs for each tenant, until it is retired.
version: 1

store:
  url: sqlite:leases.db
  schema: apply

pools:
  - name: exports
    work: [acme, globex]
    stop: {signal: TERM, grace: 10s}
    run:
      command: [node, worker.mjs]
      exit-codes: {retired: [10]}

log: {format: text}
