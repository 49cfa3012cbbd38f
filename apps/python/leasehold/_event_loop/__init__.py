# SPDX-License-Identifier: Apache-2.0
"""How a job or a lock waits and calls without blocking an event loop."""
