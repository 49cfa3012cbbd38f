# SPDX-License-Identifier: Apache-2.0
"""What `leasehold.testing` and the plugin for pytest are made of."""
