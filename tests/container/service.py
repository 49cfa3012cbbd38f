# SPDX-License-Identifier: Apache-2.0
"""service.py URL: holds a lease until TERM, and fails if it is held."""

import signal
import sys

import leasehold

leases = leasehold.open(sys.argv[1])
signal.signal(signal.SIGTERM, lambda *_: leases.stop())
with leases.hold("service") as job:
    found = job.state
    job.checkpoint("kept")
    print("began with", found, flush=True)
    job.sleep()
