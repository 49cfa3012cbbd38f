#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# A command that ends as it is told: work.sh ENDING
# A second run tells the test what it has found.
if ! mkdir ran 2>/dev/null; then
  echo "$LEASEHOLD_PRIOR_EXIT $(cat "${LEASEHOLD_STATE:-/dev/null}")" >>found
  exit 1
fi
trap 'is_stopped=1' TERM
case $1 in
  completes | read | unread) kill "$PPID" ;;
  fails) exit 1 ;;
  child) sleep 600 & ;;
  lost) ./take-away ;;
  unstored) head -c 20000000 /dev/zero | leasehold checkpoint put ;;
esac
case $1 in
  read) until leasehold checkpoint stop-reason; do sleep 0.05; done ;;
  completes | unread | late) until [ -n "${is_stopped:-}" ]; do sleep 0.05; done ;;
esac
[ "$1" != completes ] || exit 7
