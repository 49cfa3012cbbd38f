#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""import_worker.py URL DONE ROWS BATCH: see importing.py."""

import os
import sys
import time

import database

sql = database.Session(sys.argv[1])
start, rows, batch = map(int, sys.argv[2:])
for done in range(start, rows, batch):
    sql("begin")
    sql("insert into imported values "
        + ",".join(f"({done + i + 1})" for i in range(batch)))
    sql.call("checkpoint", "import", os.environ["LEASEHOLD_TOKEN"],
             str(done + batch))
    time.sleep(0.01)
    sql("commit")
    time.sleep(0.01)
