#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Does the same work as the class `script` in script.hpp, as a command that the
# leasehold program runs.
set -u

unit=$LEASEHOLD_WORK_ID
moment=${unit#*.}
file=$OUT/state.$unit
stop=
trap 'stop=yes' TERM

note() {
  echo "$HOLDER $unit $*" >>"$OUT/journal"
}

gate() {
  if [ "$moment" = "$1" ] && [ ! -e "$OUT/gate.$1" ]; then
    note at "$1"
    until [ -e "$OUT/gate.$1" ] || [ "$stop" ]; do
      flock -s -w 2 "$OUT/closed.$1" true
    done
  fi
}

leave_if_stopped() {
  if [ "$stop" ]; then
    note left
    exit 143
  fi
}

# A lock has no checkpoint, so the state is kept in a file that the lock
# protects.
if [ "${unit%.*}" = program-lock ]; then
  state=$(cat "$file" 2>/dev/null)
  store() { printf %s "$state" >"$file"; }
else
  state=$(cat "${LEASEHOLD_STATE:-/dev/null}")
  store() { printf %s "$state" | leasehold checkpoint put; }
fi

step() {
  state=${state}x
  if (trap '' TERM && store); then
    note step ${#state}
  else
    note failed checkpoint $?
    exit 1
  fi
}

case $state/$LEASEHOLD_PRIOR_EXIT/$LEASEHOLD_PRIOR_REASON in
  xxx/* | xx/finished/none)
    note needless "$LEASEHOLD_PRIOR_EXIT"
    exit 0
    ;;
esac
note began "$LEASEHOLD_PRIOR_EXIT"
if [ -z "$state" ]; then
  gate start
  leave_if_stopped
  step
fi
if [ "$state" = x ]; then
  gate work
  leave_if_stopped
  gate checkpoint
  step
fi
gate end
printf xxx >"$file"
note "done"
