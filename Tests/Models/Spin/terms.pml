/* terms.pml - a batch leaves its author before the author's sync, and a crash ends the author's origin: its term.
 *
 * Rules 29 to 31 of docs/internals/views.md. Node 0 is the author, 1 and 2 are its peers. The author may crash or stop
 * at any point, any number of times. The last view change seals its origin, with or without a new one in its place.
 *
 *   FINALITY      every later base holds what was final, and no batch appears below a final stamp
 *   ACKNOWLEDGED  what a majority of a view has acked is in every later base
 *   EQUIVOCATION  the author never signs a batch for a sequence under which another one has left
 *   ACCEPTED      an accepted batch stays on its author's disk: in the base, or past it as the void tail
 *   HELD          a member holds the base of its view
 *   VOTE          the author never takes its intact disk for one that was set back, and has the token that was admitted
 *
 * What is abstracted, and why a counterexample is not lost by it:
 *   - A log is its length. Two copies differ in nothing else until EQUIVOCATION is broken.
 *   - Messages are facts, as in finality.pml. A batch that has left may reach anybody at any later time, or never.
 *   - A stamp is final as soon as the author's beat and a majority's acks exist in one view, even a past one. This
 *     covers every member and observer, however late they hear.
 *   - There are no stamps. A beat promises more than the stamp of every batch so far, and less than every later one.
 *   - A peer receives, syncs and acks in one step. Its crash changes only what it reports in a PROMISE (rule 9).
 *   - A crash that spares a batch is a sync and a crash. So a start must sync what it finds.
 *   - There are no ballots: finality.pml shows that one value is decided. Until then, any majority's promises may give
 *     a new value. If all three promise, rule 10 leaves the author's word out, so the base is that of the two peers.
 *   - The new token has its own record. The old one stays valid, so the author still votes after a restart (rule 15).
 *   - Only the author holds the new origin's log. For peers, that term is like the first.
 *   - Not here: the waits of rule 31, floors, resending the void tail, more members, lost disks, liars, liveness.
 *
 * Configurations: RENEW, one change; KEEP, a change that keeps the author's origin comes first.
 *
 * Mutations, each of which one run must catch:
 *   29  RECORD_NOT_DURABLE       a batch leaves ahead before the record is durable
 *       RECORD_OF_OLD_ORIGIN     the new origin sends ahead while the record still names the old one
 *       TWO_AHEAD                a batch leaves ahead before the one before it is durable
 *       ACCEPTED_BEFORE_SYNC     the client is told as soon as the batch leaves
 *       OWN_ACK_BEFORE_SYNC      the author's own ack counts as soon as the batch leaves
 *       BEAT_PAST_UNSYNCED       a beat names the durable end although a later batch has left
 *       STOP_BEFORE_SYNC         a stop clears the record although a batch is not synced
 *       CLEAN_STOP_CLEARS_ENDED  a clean stop clears the record of an ended term
 *   30  WRITES_ON                an ended term writes
 *       BEATS_ON                 an ended term beats
 *       TAKES_NO_BATCH           the first batch of its own log from a peer proves a disk that was set back
 *       OWN_BASE_ASSUMED         the author enters a view without fetching its own log up to the base
 *   31  TOKEN_NOT_DURABLE        a restart loses the new token, or draws another one
 *       RECORD_REPLACED_EARLY    the record names the new origin before the author has entered its view
 * A variant that must not break anything: BEAT_BEFORE_SYNC, a beat names a batch that has left and is not synced. That
 * batch is final only with the acks of both peers. Likewise, OWN_ACK_BEFORE_SYNC alone breaks only ACKNOWLEDGED, since
 * the beat waits. Both together break FINALITY. The option ONLY_FINAL shows this: it leaves ACKNOWLEDGED out.
 */
#include "definitions.pml"

/* ---- configurations ---------------------------------------------------------------------------------------- */

#ifdef KEEP
#define LAST 2
#else
#define LAST 1
#endif
#ifndef BATCHES
#define BATCHES 2  /* of the old origin; the new one writes one */
#endif

/* The author has lost a batch that peer 1 holds, and writes as the new origin. */
#define RENEWED (lost != 0 && disk[1] >= lost && written[NEW] != 0)
#ifdef VOID
#define REACHED RENEWED && base[LAST] < lost
#else              /* the first base has the batch; peer 2 lacks it, so every change needed the author's vote */
#define REACHED RENEWED && base[1] >= lost && disk[2] == 0
#endif

/* ---- state ------------------------------------------------------------------------------------------------- */

#define N 3
#define AUTHOR 0
/* An origin's name is the index of its log on the author's disk. Between them lie the peers' copies of the old one. */
#define OLD 0
#define NEW 3

/* Durable. */
byte disk[NEW + 1];
byte origin = OLD;
byte ahead = UNSET;             /* the origin that the record names */
bit token;                      /* the author has drawn the new origin's token */
byte view[N];
byte wedged;                    /* who has promised in the view that it is in */
/* In the author's memory. */
byte written[NEW + 1];          /* its logs as they will be after the next syncs */
bit ended;
bit taken;                      /* it has taken a batch of its own log from a peer since its start */

/* Facts. */
byte sent[NEW + 1];             /* how much of an origin's log has left the author */
byte acked[LAST * N];           /* by view and node */
byte beats[LAST];               /* by view: the set of heads that the old origin's beats name */
byte shortBeats[LAST];          /* those of them whose promise covers a batch that has left and lies past the head */
byte reported[N] = UNSET;       /* what a node's PROMISE in the newest view says */
byte base[LAST + 1];            /* by view */
byte proposed = UNSET;          /* the base of the value proposed last */
bit renews;                     /* that value admits the new origin */
byte newest;                    /* the newest decided view */

/* Ghosts. */
byte accepted[NEW + 1];         /* how much of an origin's log its clients were told of */
#ifdef REACH
byte lost;                      /* the sequence of the batch that left and was lost */
#endif

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define WEDGED(j) HAS(wedged, j)
#define SPEAKS(j) (view[j] < LAST && !WEDGED(j))    /* may ack the old origin's log, or beat as that origin */
#define ACKED(v, j) acked[(v) * N + (j)]
#define BY_MAJORITY(v, n) ((ACKED(v, 0) >= (n)) + (ACKED(v, 1) >= (n)) + (ACKED(v, 2) >= (n)) >= 2)

/* ---- invariants -------------------------------------------------------------------------------------------- */

/* Bases never shrink, so it is enough to compare a view with the next base and with the newest. */
inline check() { d_step {
  FOR(i, newest) FOR(k, BATCHES + 1)
    WHEN(BY_MAJORITY(i, k))
      MUST(!HAS(beats[i], k) || base[i + 1] >= k, "ACT: BROKEN FINALITY\n");
      MUST(!HAS(shortBeats[i], k) || base[newest] <= k, "ACT: BROKEN FINALITY\n");
#ifndef ONLY_FINAL
      MUST(base[i + 1] >= k, "ACT: BROKEN ACKNOWLEDGED\n");
#endif
    DONE;
  END(k); END(i);
  FOR(i, N) MUST(disk[i] >= base[view[i]], "ACT: BROKEN HELD\n"); END(i);
  MUST(written[OLD] >= accepted[OLD] && written[NEW] >= accepted[NEW], "ACT: BROKEN ACCEPTED\n");
  MUST(newest < LAST || !renews || token, "ACT: BROKEN VOTE\n")
} }

/* ---- rule 29: batches, acks and beats ---------------------------------------------------------------------- */

inline ack(j, head) {
  WHEN(SPEAKS(j)) ACKED(view[j], j) = MAX(ACKED(view[j], j), head) DONE
}

inline record() { d_step {
  !ended && ahead != origin ->
  printf("ACT: 0 makes the record `ahead` durable\n");
  ahead = origin
} }

#ifdef WRITES_ON
#define MAY_WRITE 1
#else
#define MAY_WRITE (!ended)
#endif

/* A wedged author takes orders, too. */
inline write() { d_step {
  MAY_WRITE && written[origin] < (origin == OLD -> BATCHES : 1) ->
  written[origin]++;
  printf("ACT: 0 writes batch %d\n", written[origin]);
  MUST(written[origin] > sent[origin], "ACT: BROKEN EQUIVOCATION\n")
} }

#if defined(RECORD_NOT_DURABLE)
#define LEAD 1
#elif defined(RECORD_OF_OLD_ORIGIN)
#define LEAD (ahead != UNSET)
#elif defined(TWO_AHEAD)
#define LEAD (2 * (ahead == origin))
#else
#define LEAD (ahead == origin)    /* how many batches may have left that are not synced */
#endif

inline send() { d_step {
  sent[origin] < written[origin] && sent[origin] < disk[origin] + LEAD ->
  sent[origin]++;
  printf("ACT: 0 sends batch %d, and has synced %d\n", sent[origin], disk[origin]);
#ifdef OWN_ACK_BEFORE_SYNC
  ack(AUTHOR, sent[OLD]);
#endif
#ifdef ACCEPTED_BEFORE_SYNC
  accepted[origin] = MAX(accepted[origin], sent[origin]);
#endif
} }

/* No client waits for a batch that an ended term has taken from a peer. */
inline sync() { d_step {
  disk[origin] < written[origin] ->
  disk[origin]++;
  printf("ACT: 0 syncs batch %d\n", disk[origin]);
  WHEN(!ended) accepted[origin] = MAX(accepted[origin], disk[origin]) DONE;
  ack(AUTHOR, disk[OLD])
} }

inline store(j) { d_step {
  origin == OLD && disk[j] < sent[OLD] ->
  disk[j]++;
  printf("ACT: %d receives and syncs batch %d\n", j, disk[j]);
  ack(j, disk[j])
} }

#if defined(BEATS_ON)
#define MAY_BEAT (written[OLD] == disk[OLD])
#elif defined(BEAT_BEFORE_SYNC) || defined(BEAT_PAST_UNSYNCED)
#define MAY_BEAT (!ended && written[OLD] <= MAX(disk[OLD], sent[OLD]))
#else
#define MAY_BEAT (!ended && written[OLD] == disk[OLD])
#endif
#ifdef BEAT_BEFORE_SYNC
#define HEAD written[OLD]
#else
#define HEAD disk[OLD]
#endif

/* A beat disables no step, so the author beats whenever it may. */
inline beat() { d_step {
  WHEN(SPEAKS(AUTHOR) && MAY_BEAT)
    k = view[AUTHOR]; m = 1 << HEAD; c = (HEAD < sent[OLD] -> m : 0);
    WHEN((m & ~beats[k]) != 0 || (c & ~shortBeats[k]) != 0)
      printf("ACT: 0 beats in view %d with head %d\n", k, HEAD)
    DONE;
    beats[k] = beats[k] | m; shortBeats[k] = shortBeats[k] | c
  DONE;
  k = 0; m = 0; c = 0
} }

/* ---- rule 30: a start -------------------------------------------------------------------------------------- */

inline start() {
#ifdef REACH
  WHEN(sent[OLD] > disk[OLD] && origin == OLD) lost = sent[OLD] DONE;
#endif
#ifdef TOKEN_NOT_DURABLE
  WHEN(origin == OLD) token = 0 DONE;
#endif
  written[origin] = disk[origin]; taken = 0;
  ended = (ahead == origin);
  WHEN(ended) printf("ACT: 0 finds its origin in the record: the term has ended\n") DONE
}

inline crash() { d_step {
  printf("ACT: 0 crashes, and starts with %d batches\n", disk[origin]);
  start()
} }

#ifdef STOP_BEFORE_SYNC
#define MAY_STOP 1
#else
#define MAY_STOP (written[origin] == disk[origin])
#endif

inline stop() { d_step {
  MAY_STOP ->
  printf("ACT: 0 stops cleanly, and starts with %d batches\n", disk[origin]);
#ifdef CLEAN_STOP_CLEARS_ENDED
  ended = 0;
#endif
  WHEN(!ended) ahead = UNSET DONE;
  start()
} }

#ifdef TAKES_NO_BATCH
#define MAY_TAKE 0
#else
#define MAY_TAKE (ended && !taken)
#endif

/* The batch comes by gossip or with a base. Any other batch that the author lacks costs it its vote (rule 15). */
inline take() { d_step {
  written[origin] < sent[origin] ->
  written[origin]++;
  printf("ACT: 0 receives its own batch %d\n", written[origin]);
  MUST(MAY_TAKE, "ACT: BROKEN VOTE\n");
  taken = 1
} }

/* ---- rule 31: view changes --------------------------------------------------------------------------------- */

inline drawToken() { d_step {
  ended && !token ->
  printf("ACT: 0 draws the token of its new origin\n");
#ifdef RECORD_REPLACED_EARLY
  ahead = NEW;
#endif
  token = 1
} }

/* Until its wedge a node has acked all of its disk. After a restart it reports all of its disk again (rule 9). */
inline promise(j) { d_step {
  view[j] == newest && newest < LAST && reported[j] != disk[j] ->
  printf("ACT: %d promises in view %d with %d batches\n", j, newest, disk[j]);
  wedged = wedged | (1 << j); reported[j] = disk[j]
} }

/* Only the author proposes its new origin, after its own promise (rule 8). Anybody proposes the other values. */
#define MAY_RENEW (newest == LAST - 1 && ended && token && reported[AUTHOR] != UNSET)

inline propose(a, b, renewal) { d_step {
  reported[a] != UNSET && reported[b] != UNSET && (!renewal || MAY_RENEW) ->
  proposed = MAX(base[newest], MAX(reported[a], reported[b])); renews = renewal;
  printf("ACT: the promises of %d and %d give base %d\n", a, b, proposed);
  WHEN(renewal) printf("ACT: 0 proposes its new origin with that base\n") DONE
} }

#define ACCEPTS(j) (reported[j] != UNSET && disk[j] >= proposed)

inline decide() { d_step {
  proposed != UNSET && ACCEPTS(0) + ACCEPTS(1) + ACCEPTS(2) >= 2 ->
  newest++; base[newest] = proposed; proposed = UNSET;
  printf("ACT: view %d is decided with base %d\n", newest, base[newest]);
  FOR(i, N) reported[i] = UNSET; END(i)
} }

#ifdef OWN_BASE_ASSUMED
#define HAS_BASE(j, v) (j == AUTHOR || disk[j] >= base[v])
#else
#define HAS_BASE(j, v) (disk[j] >= base[v])
#endif

/* Peers need no step into the last view: there they say nothing more of the old origin's log. */
inline enter(j) { d_step {
  origin == OLD && view[j] == 0 && newest > 0 && LAST > 1 && HAS_BASE(j, 1) ->
  printf("ACT: %d enters view 1 with %d batches\n", j, disk[j]);
  view[j] = 1; wedged = wedged & ~(1 << j);
  ack(j, disk[j])
} }

/* The author may skip a view, and its void tail stays on its disk. Any later step of a peer could have come before this
 * one. So peers stop here, and the model forgets the facts that it has checked. */
inline renew() { d_step {
  origin == OLD && newest == LAST && renews && token && HAS_BASE(AUTHOR, LAST) ->
  printf("ACT: 0 enters view %d as the new origin, with %d batches of the old one\n", LAST, disk[OLD]);
  view[AUTHOR] = LAST; written[OLD] = disk[OLD]; origin = NEW; ended = 0; taken = 0;
  FOR(i, LAST * N) acked[i] = 0; beats[i / N] = 0; shortBeats[i / N] = 0; END(i);
  view[1] = 0; view[2] = 0; wedged = 0
} }

/* ---- the run ----------------------------------------------------------------------------------------------- */

#define MEMBER(j) :: promise(j) :: enter(j)
#define PAIR(a, b) :: propose(a, b, 0) :: propose(a, b, 1)

init {
  do
  :: atomic {
      if
      :: record() :: write() :: send() :: sync() :: store(1) :: store(2)
      :: crash() :: stop() :: take() :: drawToken() :: renew()
      MEMBER(0) MEMBER(1) MEMBER(2)
      PAIR(0, 1) PAIR(0, 2) PAIR(1, 2) :: decide()
      fi;
      beat(); check() }
#ifdef REACH
  :: d_step { REACHED -> assert(false) }
#endif
  od
}
