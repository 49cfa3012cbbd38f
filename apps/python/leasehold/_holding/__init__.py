# SPDX-License-Identifier: Apache-2.0
"""How this process asks for a lease of its own, and holds it."""
