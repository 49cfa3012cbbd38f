# SPDX-License-Identifier: Apache-2.0
"""Creates database users on the server that the tests run on."""

import os
import subprocess
import uuid
from urllib.parse import quote, urlsplit

from proxies import Proxy


def call(*argv, **how):
    return subprocess.run(argv, check=True, capture_output=True,
                          text=True, **how).stdout


class Account:
    """Each kind can `create` the user, `set_password`, `cut` all of its
    connections, and `revoke` its rights while they stay open. Passwords have
    no single quote and no backslash."""

    #: The environment variable that has the URL of a superuser.
    variable = ""
    space = " "
    padding = "x" * 150

    def __init__(self):
        self.admin = urlsplit(os.environ[self.variable])
        self.name = "u_" + uuid.uuid4().hex[:12]

    def url(self, password=None):
        login = self.name + (":" + quote(password, "") if password else "")
        return self.admin._replace(
            netloc=login + "@" + self.admin.netloc.rpartition("@")[2],
            query="table=" + self.name).geturl()


class Postgres(Account):
    variable = "LEASEHOLD_TEST_POSTGRES_ADMIN"

    def ask(self, sql):
        return call("psql", "-Atc", sql, self.admin.geturl())

    def create(self):
        self.ask(f"create user {self.name} in role lease")

    def set_password(self, password):
        self.ask(f"alter user {self.name} password '{password}'")

    def limit_connections(self, count):
        self.ask(f"alter user {self.name} connection limit {count}")

    def cut(self):
        self.ask("select pg_terminate_backend(pid) from pg_stat_activity "
                 f"where usename = '{self.name}'")

    def revoke(self):
        self.ask(f"drop user {self.name}")


class Mysql(Account):
    variable = "LEASEHOLD_TEST_MYSQL_ADMIN"

    def ask(self, sql):
        return call("mariadb", "--no-defaults", "-h127.0.0.1", "-uadmin",
                    "-padmin", f"-P{self.admin.port}", "-Ne", sql)

    def create(self):
        self.ask(f"create user {self.name}; "
                 f"grant all on lease.* to {self.name}")

    def set_password(self, password):
        self.ask(f"alter user {self.name} identified by '{password}'")

    def limit_connections(self, count):
        self.ask(f"alter user {self.name} with max_user_connections {count}")

    def cut(self):
        for number in self.ask("select id from information_schema.processlist "
                               f"where user = '{self.name}'").split():
            try:
                self.ask(f"kill {number}")
            except subprocess.CalledProcessError as error:
                if "Unknown thread" not in error.stderr:
                    raise

    def limit_to(self, table):
        """Limits the user to one table. With rights to the whole database,
        an open session would keep them after `revoke`."""
        self.ask(f"revoke all on lease.* from {self.name};"
                 f"grant all on lease.{table} to {self.name};"
                 f"grant all on lease.{table}_seq to {self.name}")

    def revoke(self):
        self.ask(f"drop user {self.name}")


class Redis(Account):
    variable = "LEASEHOLD_TEST_REDIS"

    def ask(self, *words):
        return call("redis-cli", "-e", "-u", self.admin.geturl(), *words)

    def create(self):
        self.ask("acl", "setuser", self.name, "on", "~*", "&*", "+@all")

    def set_password(self, password):
        self.ask("acl", "setuser", self.name, "resetpass", ">" + password)

    def cut(self):
        self.ask("client", "kill", "user", self.name)

    def revoke(self):
        self.ask("acl", "setuser", self.name, "-@all")


class Etcd(Account):
    # etcdctl ends a password at a space.
    space = ""
    padding = "x" * 30  # etcd 3.5 refuses a password of over 72 bytes.
    variable = "LEASEHOLD_TEST_ETCD"

    def ask(self, *words, **how):
        call(os.environ[self.variable + "_SERVER"], "ctl", *words, **how)

    def create(self):
        # etcd has no command that closes connections, so a proxy does that.
        self.proxy = Proxy(self.admin.geturl())
        self.admin = urlsplit(self.proxy.url)
        self.ask("user", "add", self.name + ":none")
        self.ask("user", "grant-role", self.name, "lease")

    def set_password(self, password):
        self.ask("user", "passwd", self.name, "--interactive=false",
                 input=password + "\n")

    def cut(self):
        self.proxy.cut()

    def revoke(self):
        self.ask("user", "revoke-role", self.name, "lease")


KINDS = {"postgres": Postgres, "mysql": Mysql, "redis": Redis, "etcd": Etcd}


def issue(kind, url, table):
    """A new account for a table that exists, and `url` with its login."""
    account = KINDS[kind]()
    account.create()
    account.set_password("issued")
    if kind == "mysql":
        account.limit_to(table)
    scheme, rest = url.split("://")
    return account, f"{scheme}://{account.name}:issued@{rest.split('@')[-1]}"
