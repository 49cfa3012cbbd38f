# Counts the words in the files in $TEXTS. Each file is one unit of work.
version: 1

store:
  url: sqlite://${STORE}
  schema: apply          # create the table if it is missing
  timeout: 1s

defaults:
  ttl: 3s                # a crash is noticed within three seconds
  idle: 500ms            # look for free work twice a second
  stop: {signal: TERM, grace: 2s}

pools:
  - name: texts
    work: {file: "${WORK_LIST}"}
    max-held: 8          # at most eight files at a time in each process
    run:
      command: ["${WORKER}"]
      exit-codes: {retired: [10]}

log: {format: text}
