# SPDX-License-Identifier: Apache-2.0
"""The C library: its file, its types, its events and its copy of SQLite."""
