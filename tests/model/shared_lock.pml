/* SPDX-License-Identifier: Apache-2.0

   The protocol of shared locks and places (ADR 99), as waiting/stake.cpp and
   waiting/joint_turns.cpp follow it.
   check.py runs it, as it is and with each MISTAKE.

   Each reader stands for the readers of one process. It may stop for ever
   after any step. A list reads one record after the other. A stale list that
   shows the reader's new beacon equals a fresh one whose answer was slow, so
   only the stale lists that lack this beacon need a case of their own.

   A reader may want a place instead. Process 0 then allows two holders, and
   the others one, which stands for any smaller number. */

#define NO_CLOSING_BEACON 1
#define LOOKS_BEFORE_ITS_BEACON 2
#define DELETES_CLOSING_BEACON_IN_DOUBT 3
#define SKIPS_THE_RENEWAL 4
#define JOINS_WITHOUT_A_BEACON 5
#define UNDOES_AFTER_ITS_BEACON 6
#define ENTERS_ON_A_STALE_LIST 7
#define CLOSES_ON_A_STALE_LIST 8
#define TRUSTS_THE_TIME_OF_A_LIST 9
#define IGNORES_A_LAPSED_CLOSING_BEACON 10
#define SWEEPS_A_CLOSING_BEACON_EARLY 11
#define WORKS_WITH_A_LAPSED_BEACON 12
#define OPENER_SKIPS_THE_LOOK 13
#define JOINS_ANOTHER_KIND 14
#define SKIPS_THE_COUNT 15
#define COUNTS_BEFORE_ITS_PLACE 16
#define PLACE_OUTLASTS_ITS_STAKE 17
#define makes(x) (MISTAKE == x)

#define LAST_TOKEN 3

/* The lock's own record: its token, or 0 if it is free. */
byte current, last;
/* The suffix of its holder ID. */
mtype = { alone, reads, places };
mtype suffix = alone;

/* The tokens that have ever had a beacon. A stale list may show any of them. */
bool had_beacon[LAST_TOKEN + 1];

/* For each reader, the token in its beacon while that is held, in its closing
   beacon, in its open window, and in a release that is still on its way. */
byte beacon[READERS], closing[READERS], working[READERS], late[READERS];
bool closing_lapsed[READERS];

/* For each reader: what it wants, whether the window of the grant with which it
   has opened the lock is open, whether it holds a place, and works under it. */
mtype wants[READERS] = alone;
bool has_opened[READERS], has_place[READERS], uses_place[READERS];

/* For each reader that counts, the bits of those who were there before it. */
byte earlier[READERS];

#define most_of(r) (r == 0 -> 2 : 1)

inline end_window(r) {
  working[r] = 0; has_opened[r] = false;
  uses_place[r] = uses_place[r] && makes(PLACE_OUTLASTS_ITS_STAKE)
}

inline count_places() {
  for (i : 0 .. READERS - 1) { seen = seen + (i != me && has_place[i]) };
  i = 0
}

/* Those who have used a place since before this one was written must have been
   counted. */
inline work_under_a_place() {
  if
  :: makes(COUNTS_BEFORE_ITS_PLACE) -> count_places()
  :: else
  fi;
  atomic {
    has_place[me] = true;
    for (i : 0 .. READERS - 1) {
      earlier[me] = earlier[me] | (uses_place[i] << i)
    };
    i = 0
  };
  if
  :: makes(COUNTS_BEFORE_ITS_PLACE) || makes(SKIPS_THE_COUNT)
  :: else -> count_places()
  fi;
  atomic {
    if
    :: seen < most_of(me) && working[me] == t ->
      seen = 0;
      for (i : 0 .. READERS - 1) {
        seen = seen + ((earlier[me] >> i & 1) && uses_place[i])
      };
      assert(seen < most_of(me));
      uses_place[me] = true
    :: else
    fi;
    seen = 0; earlier[me] = 0; i = 0
  }
}

inline release(token) {
  if
  :: current == token -> current = 0
  :: else
  fi
}

inline look_for_closing() {
  if
  :: for (i : 0 .. READERS - 1) {
       found = found || (closing[i] == t && !closing_lapsed[i])
     }
  :: found = !makes(ENTERS_ON_A_STALE_LIST)
  fi;
  i = 0
}

inline look_for_readers() {
  if
  :: for (i : 0 .. READERS - 1) { found = found || beacon[i] == t }
  :: found = !makes(CLOSES_ON_A_STALE_LIST)
     /* By its own clock, a lagging replica shows renewed beacons as lapsed. */
  :: makes(TRUSTS_THE_TIME_OF_A_LIST)
  fi;
  i = 0
}

active [READERS] proctype reader() {
  byte t, i, round, seen, me = _pid;
  bool found, is_opener, is_repeated;
  do
  :: round < (me == 0 -> ROUNDS : 1) ->
    if
    :: wants[me] = reads
    :: wants[me] = places
    fi;
    atomic {
      if
      :: current == 0 && last < LAST_TOKEN ->
        last++; current = last; suffix = wants[me];
        is_opener = true; has_opened[me] = true
      :: current != 0 && suffix != alone &&
         (suffix == wants[me] || makes(JOINS_ANOTHER_KIND)) &&
         (had_beacon[current] || makes(JOINS_WITHOUT_A_BEACON))
      fi;
      t = current; round++
    };
    if
    :: is_opener -> /* The grant came too late, and is undone. */
      atomic { release(t) }; goto over
    :: makes(LOOKS_BEFORE_ITS_BEACON) -> look_for_closing()
    :: true
    fi;
    atomic { beacon[me] = t; had_beacon[t] = true };
    if
    :: /* The beacon came too late. It is undone, and written again. */
      beacon[me] = 0; beacon[me] = t; is_repeated = true
    :: makes(UNDOES_AFTER_ITS_BEACON) -> atomic { release(t) }; goto over
    :: goto leave /* The caller has given up. */
    :: true
    fi;
    if
    :: is_opener && (!is_repeated || makes(OPENER_SKIPS_THE_LOOK)) ->
      atomic { working[me] = (has_opened[me] && beacon[me] == t -> t : 0) }
    :: true ->
      if
      :: makes(LOOKS_BEFORE_ITS_BEACON)
      :: else -> look_for_closing()
      fi;
      atomic {
        if
        :: !found && (current == t || makes(SKIPS_THE_RENEWAL)) &&
           (beacon[me] == t || makes(WORKS_WITH_A_LAPSED_BEACON)) ->
          working[me] = t
        :: else
        fi
      }
    fi;
    atomic {
      for (i : 0 .. READERS - 1) {
        assert(working[me] == 0 || working[i] == 0 || wants[i] == wants[me])
      };
      i = 0
    };
    if
    :: wants[me] == places && working[me] != 0 -> work_under_a_place()
    :: else
    fi;
leave:
    atomic {
      working[me] = 0; has_opened[me] = false; found = false;
      uses_place[me] = false; has_place[me] = false;
      for (i : 0 .. READERS - 1) { earlier[i] = earlier[i] & ~(1 << me) };
      i = 0
    };
    /* The first look only saves the closing beacon, so it may find anything. An
       opener's two writes are one request, which has no order. */
    if
    :: beacon[me] = 0; goto over
    :: !makes(NO_CLOSING_BEACON) -> beacon[me] = 0; closing[me] = t
    :: !makes(NO_CLOSING_BEACON) && is_opener -> closing[me] = t; beacon[me] = 0
    :: makes(NO_CLOSING_BEACON) -> beacon[me] = 0
    fi;
    look_for_readers();
    if
    :: found
    :: !found -> atomic { release(t) }
    :: !found -> /* The release gets no answer. */
      late[me] = t;
      if
      :: !makes(DELETES_CLOSING_BEACON_IN_DOUBT) -> break
      :: else
      fi
    fi;
    atomic { closing[me] = 0; closing_lapsed[me] = false };
over:
    atomic {
      t = 0; found = false; is_opener = false; is_repeated = false;
      has_opened[me] = false; wants[me] = alone
    }
  :: else -> break
  od
}

inline anything_about(r) {
  if
  :: late[r] != 0 -> release(late[r]); late[r] = 0
     /* A window ends before its beacon lapses. */
  :: beacon[r] != 0 -> beacon[r] = 0; end_window(r)
  :: closing[r] != 0 && makes(IGNORES_A_LAPSED_CLOSING_BEACON) ->
    closing_lapsed[r] = true
     /* A closing beacon outlasts its token, so a sweep finds only old ones. */
  :: closing[r] != 0 &&
     (closing[r] != current || makes(SWEEPS_A_CLOSING_BEACON_EARLY)) ->
    closing[r] = 0
  fi
}

active proctype world() {
  byte i;
  do
  :: atomic { /* A writer of any version, whose holder ID may look shared. */
      current == 0 && last < LAST_TOKEN ->
      for (i : 0 .. READERS - 1) {
        assert(working[i] == 0 && !uses_place[i])
      };
      last++; current = last; i = 0;
      if
      :: suffix = alone
      :: suffix = reads
      fi
    }
  :: atomic { /* The record lapses, which is after all windows have ended. */
      current != 0 ->
      for (i : 0 .. READERS - 1) { end_window(i) };
      current = 0; i = 0
    }
     /* break --wait draws a new token, and keeps the holder and the expiry. */
  :: atomic { current != 0 && last < LAST_TOKEN -> last++; current = last }
  :: atomic { anything_about(0) }
  :: atomic { anything_about(1) }
#if READERS > 2
  :: atomic { anything_about(2) }
#endif
  od
}
