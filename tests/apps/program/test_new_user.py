# SPDX-License-Identifier: Apache-2.0
"""A user that is replaced while its sessions are open, as Vault does it."""

import json

import accounts
import fleets
import worlds

WORK = """cd "$0"; echo >>starts
while sleep 0.1; do
  echo 1 | leasehold checkpoint put || exit
  echo >>stored
done"""


class NewUser(fleets.FleetTest):
    stores = tuple(accounts.KINDS)

    def issue(self):
        account, url = accounts.issue(worlds.STORE, self.world.url,
                                      self.world.table)
        self.world.write("url", url)
        return account

    def await_checkpoints(self, pool):
        wanted = len(self.world.lines("stored")) + 3
        worlds.wait_for(lambda: len(self.world.lines("stored")) >= wanted, 10,
                        pool.told)

    def test_work_goes_on_when_the_old_user_is_revoked(self):
        old = self.issue()
        pool = self.world.pool(self.world.write("c.yaml", json.dumps({
            "version": 1, "store": {"url-file": "url"},
            "pools": [{"name": "p", "work": {"list": ["unit"]},
                       "run": {"command": ["sh", "-c", WORK,
                                           self.world.folder]}}]})))
        self.await_checkpoints(pool)
        self.issue()
        old.revoke()
        self.await_checkpoints(pool)
        self.assertEqual(len(self.world.lines("starts")), 1, pool.told())
