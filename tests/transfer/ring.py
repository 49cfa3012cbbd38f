# SPDX-License-Identifier: Apache-2.0
"""ring.py PROGRAM: moves the store LEASEHOLD_STORE through each other kind of
store and into one of its own kind, and prints the URL of that."""

import os
import shutil

import stores

first = url = os.environ["LEASEHOLD_STORE"]
own = next(x for x in stores.KINDS if url.startswith(x))
for kind in sorted(stores.KINDS, key=lambda x: x == own):
    url = stores.move(url, kind)
if own == "sqlite":
    url = "sqlite:" + shutil.copy(url.partition(":")[2],
                                  first.partition(":")[2] + ".moved.db")
print(url)
