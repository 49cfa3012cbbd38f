# SPDX-License-Identifier: Apache-2.0
"""A job's checkpoint, and how the user's own transaction stores it."""
