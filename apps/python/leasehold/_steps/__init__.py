# SPDX-License-Identifier: Apache-2.0
"""`job.each` and `job.step`: their calls, and the record of what is done."""
