# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure rates of renewals on SQLite, MariaDB and Redis."""

import functools

from .harness import benchmark


def renewals(store, b):
    """Returns the renewals per second of leasehold, of the fair baseline and
    of the bare baseline."""
    runs = (b.ours(store, "renew", "--callers", 2, "--batch", 256,
                   "--leases", 10000),
            b.limit(store, "fair-renew", 1, 256),
            b.limit(store, "renew", 1, 256))
    return tuple(x["per_second"] for x in runs)


for name, target in ("sqlite", 0.5), ("mysql", 0.85), ("redis", 0.85):
    benchmark(f"{name}/renew", name, f">= {target}")(
        functools.partial(renewals, name))
