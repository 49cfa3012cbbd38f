# SPDX-License-Identifier: Apache-2.0
"""A night whose checkpoints are in the job's transactions, killed anywhere."""

import datetime

import leasehold
from holders import LONG, HolderTest

CONNECT = """
import os, sqlite3, psycopg2, pymysql, urllib.parse
def connect(url):
    url = url.partition("?")[0]
    x = urllib.parse.urlsplit(url)
    return (sqlite3.connect(x.path) if x.scheme == "sqlite"
            else psycopg2.connect(url) if x.scheme != "mysql"
            else pymysql.connect(host=x.hostname, port=x.port, user=x.username,
                                 password=x.password, database=x.path[1:]))
db = connect(os.environ["LEASEHOLD_STORE"])
cursor, rows = db.cursor(), os.environ["ROWS"]
cursor.execute(f"create table if not exists {rows} (night char(10), n int)")
db.commit()
"""

#: Inserts three rows for its night, and dies at its KILL-th step.
JOB = CONNECT + """
import itertools
steps, night = itertools.count(1), os.environ["NIGHT"]
def step():
    if next(steps) == int(os.environ["KILL"]):
        os.kill(os.getpid(), signal.SIGKILL)
with leasehold.open().hold("w", due=night, afresh=True, timeout=120) as job:
    for n in range(job.state or 0, 3):
        step()
        cursor.execute(f"insert into {rows} values ('{night}', {n})")
        job.checkpoint_in(db, n + 1)
        step()
        db.commit()
    step()
cursor.execute(f"select n from {rows} where night = '{night}' order by n")
print(*(x[0] for x in cursor.fetchall()))
"""


class KilledNights(HolderTest):
    def night(self, day, kill):
        process = self.start(JOB, NIGHT=day, KILL=str(kill),
                             ROWS=f"{self.world.table}_rows")
        text = process.communicate(timeout=LONG)[0]
        self.assertEqual(process.returncode, -9 if kill else 0, text)
        if kill:
            self.world.break_lease()
        return text.strip()

    # contract 523
    def test_each_row_is_inserted_once(self):
        for kill in range(1, 8):
            day = datetime.date.today() - datetime.timedelta(9 - kill)
            self.night(str(day), kill)
            self.assertEqual(self.night(str(day), 0), "0 1 2", kill)
            with self.assertRaises(leasehold.NotDue):
                self.enterContext(self.leases.hold("w", due=day, afresh=True))
