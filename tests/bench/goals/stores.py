# SPDX-License-Identifier: Apache-2.0
"""Rates of calls on SQLite, MariaDB and Redis."""

from .harness import bar, rate


@bar("sqlite/renew", "sqlite", ">= 0.5")
def _(b):
    return rate(b.ours("sqlite", "renew", "--callers", 2, "--batch", 256,
                       "--leases", 10000),
                b.limit("sqlite", "renew", 1, 256))


@bar("mysql/renew", "mysql", ">= 0.8")
def _(b):
    return rate(b.ours("mysql", "renew", "--callers", 2, "--batch", 256,
                       "--leases", 10000),
                b.limit("mysql", "renew", 1, 256))


@bar("redis/renew", "redis", ">= 0.5")
def _(b):
    return rate(b.ours("redis", "renew", "--callers", 2, "--batch", 256,
                       "--leases", 10000),
                b.limit("redis", "renew", 1, 256))
