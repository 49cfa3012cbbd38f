#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# import_worker.sh URL DONE ROWS BATCH: see importing.py. CLIENT is the
# database's own client, and CALL the start of the SQL that stores a
# checkpoint. CALL is empty in the control run, which uses no transaction.
set -e
n=$2
while [ "$n" -lt "$3" ]; do
  rows="insert into imported values $(seq -s, -f '(%.0f)' $((n + 1)) $((n + $4)))"
  n=$((n + $4))
  if [ -n "$CALL" ]; then
    {
      echo "begin; $rows; $CALL('import', $LEASEHOLD_TOKEN, '$n');"
      sleep 0.02
      echo "commit;"
    } | sh -c "$CLIENT"
  else
    echo "$rows;" | sh -c "$CLIENT"
    # One crash is certain, so that a short run does not depend on luck.
    if mkdir crashed 2>/dev/null; then exit 1; fi
    echo "$n" | leasehold checkpoint put
  fi
done
