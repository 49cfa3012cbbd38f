# SPDX-License-Identifier: Apache-2.0
"""What else a process has: signals, logging, children and green threads."""
