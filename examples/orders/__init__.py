# SPDX-License-Identifier: Apache-2.0
"""Lets mypy tell this demo.py from that of the other examples."""
