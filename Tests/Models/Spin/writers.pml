/* writers.pml - finality waits for the writers only, and a log that was closed may open again.
 *
 * Rules 3, 7, 10, 13, 34 and 35 of docs/internals/views.md.
 * Any view change may drop or admit any member. Node 0 is the author: it writes, sends ahead of its sync, crashes,
 * stops, resumes under its origin or takes a new one. Its peers store, ack, beat and vote. Every node may skip views.
 *
 *   FINALITY      at or below a stamp that is final in a view, every later base has the same batches, and no node in
 *                 that view or a later one holds another
 *   ACKNOWLEDGED  the next base holds what a majority of the members has acked
 *   EQUIVOCATION  the author never signs two batches for one sequence
 *   FLOOR         the floor of a view is at or above every stamp that is final in an earlier one
 *
 * What is abstracted, and why a counterexample is not lost by it:
 *   - A batch is known by its stamp, and a log is a set of stamps. A batch that has left may reach anybody at any time.
 *   - A view change is one step: finality.pml shows that one value is decided, from the promises of a wedged majority.
 *     A member that promised earlier is one that took its next steps later.
 *   - A member acks what it stores. More acks only allow more, and a promise reports the whole disk after a restart.
 *   - All writers beat in one step, in the newest view, and the stamp is final. A late beat in an older view could have
 *     come before the change. A beat that makes nothing final only raises a floor.
 *   - An offer disables no step, so a member offers whenever it may.
 *   - The new origin only beats. FLOOR covers its stamps, and terms.pml its token.
 *   - The peers write nothing, so their origins are never spent and their crashes change nothing.
 *   - Not here: times (any writer may be dropped at any time), changes of the members (finality.pml), disks that were
 *     set back (recall.pml), liveness (majority.pml).
 *
 * Configurations: DROP, three members that all write, and two changes; RETURN, the author starts as no writer, and
 * three changes follow; FIVE, three writers of five members, and some of their majorities. The option ONLY_FINAL leaves
 * out all invariants but FINALITY, to show that a mutation does harm.
 *
 * Mutations, each of which one run must catch:
 *   FEW_WRITERS            a view may have one writer, so a majority may promise without any
 *   FLOOR_OF_ALL           the floor respects the ceiling of a member that is no writer
 *   FLOOR_NOT_CARRIED      each floor is computed from the promises alone
 *   BASE_OF_WRITERS        the base ignores the acks of members that are no writers
 *   ACKS_OF_WRITERS        the acks of a majority of the writers suffice
 *   RESUMES_BELOW_FLOOR    a writer that resumes stamps from its own clock
 *   DROPPED_WRITES_ON      a member writes although its log is closed
 *   VOID_KEPT              a node that enters a view keeps what lies past the base of a closed log
 *   CLOSED_BASE_MOVES      a late batch of a closed log is reported in a promise, and taken into the base
 *   REOPENS_PAST_BASE      a node that hears of a later view stores any batch of a closed log
 *   SPENT_RESUMES          a member offers to resume although its origin is spent
 *   SPENT_NOT_DURABLE      a restart forgets that batches were void
 *   STOP_CLEARS_SPENT      a clean stop clears the record of a spent origin
 *   SPENT_BY_DISK_ONLY     a member offers to resume if it has voided nothing, even after a crash with `ahead` set
 *   ADMITS_WITHOUT_OFFER   a change that needs a writer admits any member that has promised
 *   STALE_OFFER            an offer counts in later views, too
 */
#include "definitions.pml"

/* ---- configurations ---------------------------------------------------------------------------------------- */

#if defined(RETURN)  /* the author resumes, writes a void batch, and comes back as a new origin */
#define REACHED spent && renewed == 3 && finalStamp[3] > 0 && log[1] != 0 && base[3] == 0
#define N 3
#define W0 6
#define LAST 3
#elif defined(FIVE)  /* one writer and two other members go on, with a batch that only one of those has acked */
#define REACHED writers[1] == 28 && finalLog[0] != 0 && finalStamp[1] == 2
#define N 5
#define W0 7
#define LAST 1
#else                /* the author is dropped and resumes; its next batch is final */
#define REACHED writers[1] == 6 && finalStamp[1] > 0 && finalLog[2] != 0 && base[2] == 0
#define N 3
#define W0 7
#define LAST 2
#endif
#ifndef STAMPS
#define STAMPS 2
#endif

/* ---- state ------------------------------------------------------------------------------------------------- */

#define AUTHOR 0
#define VIEWS (LAST + 1)

/* Durable. */
byte view[N];
byte held[N];                   /* each node's copy of the author's first log */
byte ceiling[N];
byte clock;                     /* the author's next stamp is above it */
bit ahead;                      /* the record names the author's first origin */
/* In the author's memory. */
bit spent;
byte unsynced;                  /* the log with the batch that has left ahead of its sync; 0: there is none */

/* Facts. */
byte log[STAMPS + 1];           /* the log that ends with the batch of this stamp; 0: no such batch has left */
bit offered;                    /* the author has offered to resume in the successor of the newest view */
byte writers[VIEWS];
byte base[VIEWS];
byte floor[VIEWS];
byte renewed = UNSET;           /* the view that sealed the first origin, and admitted the new one */
byte newest;                    /* the newest decided view */

/* Ghosts, by view. */
byte finalStamp[VIEWS];
byte finalLog[VIEWS];

#define WITHIN(a, b) (((a) & ~(b)) == 0)
#define UP_TO(t) ((2 << (t)) - 1)
#define WRITES(j, v) HAS(writers[v], j)
#define OPEN(v) (WRITES(AUTHOR, v) && (v) < renewed)
#define FIRST_ORIGIN (view[AUTHOR] < renewed)

/* The members that have entered the newest view, and hold these batches. */
#define ACKS(j, batches) ((view[j] == newest && WITHIN(batches, held[j])) << (j))
#if N == 3
#define ACKED(batches) (ACKS(0, batches) | ACKS(1, batches) | ACKS(2, batches))
#else
#define ACKED(batches) (ACKS(0, batches) | ACKS(1, batches) | ACKS(2, batches) | ACKS(3, batches) | ACKS(4, batches))
#endif
#define PRESENT ACKED(0)

/* ---- after every step -------------------------------------------------------------------------------------- */

inline check() { d_step {
  FOR(i, newest + 1)
    c = UP_TO(finalStamp[i]);
    FOR(k, N) MUST(view[k] < i || WITHIN(held[k] & c, finalLog[i]), "ACT: BROKEN FINALITY\n"); END(k);
    MUST(i == newest || (base[newest] & c) == finalLog[i], "ACT: BROKEN FINALITY\n");
#ifndef ONLY_FINAL
    MUST(i == newest || floor[newest] >= finalStamp[i], "ACT: BROKEN FLOOR\n");
#endif
  END(i);
  c = 0
} }

#if defined(SPENT_RESUMES)
#define MAY_RESUME 1
#elif defined(SPENT_BY_DISK_ONLY)
bit voided;
#define MAY_RESUME (!voided)
#else
#define MAY_RESUME (!spent)
#endif

inline offer() { d_step {
  WHEN(FIRST_ORIGIN && view[AUTHOR] == newest && !OPEN(newest) && MAY_RESUME && !offered)
    printf("ACT: 0 offers to resume after view %d\n", newest);
    offered = 1
  DONE
} }

/* ---- batches and finality ---------------------------------------------------------------------------------- */

#ifdef DROPPED_WRITES_ON
#define MAY_WRITE (FIRST_ORIGIN && !spent)
#else
#define MAY_WRITE (OPEN(view[AUTHOR]) && !spent)
#endif

/* The batch leaves after its sync, or ahead of it once the record is durable. A wedged author writes, too. */
inline write(isAhead, s) { d_step {
  MAY_WRITE && unsynced == 0 && clock < s && log[s] == 0 ->
  if
  :: isAhead -> printf("ACT: 0 sends a batch with stamp %d ahead of its sync\n", s)
  :: else -> printf("ACT: 0 syncs and sends a batch with stamp %d\n", s)
  fi;
#ifndef ONLY_FINAL
  FOR(k, STAMPS + 1) MUST(log[k] == 0 || (log[k] ^ 1 << k) != held[AUTHOR], "ACT: BROKEN EQUIVOCATION\n"); END(k);
#endif
  log[s] = held[AUTHOR] | 1 << s; clock = s;
  if
  :: isAhead -> ahead = 1; unsynced = log[s]
  :: else -> held[AUTHOR] = log[s]
  fi
} }

inline sync() { d_step {
  unsynced != 0 ->
  printf("ACT: 0 syncs its batch\n");
  held[AUTHOR] = unsynced; unsynced = 0
} }

/* A node that learns a later decision stores what that view allows: any batch if the log is open there, and else its
 * base. Bases only grow, so the newest allows most. */
#define OPEN_SINCE(v) (OPEN(v) || OPEN(newest) || ((v) < newest && OPEN((v) + 1)) || ((v) < newest && OPEN(newest - 1)))
#ifdef REOPENS_PAST_BASE
#define MAY_STORE(j, s) (OPEN(view[j]) || view[j] < newest)
#else
#define MAY_STORE(j, s) (OPEN_SINCE(view[j]) || WITHIN(log[s], base[newest]))
#endif

/* The author, too, gets back a batch that it lost in a crash. */
inline store(j, s) { d_step {
  log[s] != 0 && held[j] == (log[s] & ~(1 << s)) && MAY_STORE(j, s) && (j != AUTHOR || (spent && unsynced == 0)) ->
  printf("ACT: %d stores the batch with stamp %d\n", j, s);
  held[j] = log[s]
} }

#ifdef ACKS_OF_WRITERS
#define ENOUGH(set) (SIZE((set) & writers[newest]) >= MAJORITY(writers[newest]))
#else
#define ENOUGH(set) (SIZE(set) > N / 2)
#endif
#define AUTHOR_BEATS(t) (!spent && (unsynced & UP_TO(t)) == (held[AUTHOR] & UP_TO(t)) * (unsynced != 0))

/* As in finality.pml, only the batches at or below the stamp need acks. A closed log has none but its base. */
inline finalize(v, t) { d_step {
  v == newest && t > finalStamp[v] && WITHIN(writers[v], PRESENT) && (!OPEN(v) || AUTHOR_BEATS(t)) ->
  c = (OPEN(v) -> held[AUTHOR] : base[v]) & UP_TO(t);
  q = ACKED(c);
  WHEN(ENOUGH(q))
    printf("ACT: the writers beat %d in view %d: log %d is final\n", t, v, c);
    finalStamp[v] = t; finalLog[v] = c;
    FOR(i, N) WHEN(WRITES(i, v) && ceiling[i] < t) ceiling[i] = t DONE; END(i);
    WHEN(OPEN(v) && clock < t) clock = t DONE
  DONE;
  c = 0; q = 0
} }

/* ---- restarts ---------------------------------------------------------------------------------------------- */

inline crash() { d_step {
  FIRST_ORIGIN && spent != ahead ->
  printf("ACT: 0 crashes and restarts\n");
  unsynced = 0; spent = ahead
} }

#ifdef STOP_CLEARS_SPENT
#define STOP_CLEARS 1
#else
#define STOP_CLEARS (!spent)
#endif

/* The commit that closes the log may clear the record likewise. */
inline stop() { d_step {
  FIRST_ORIGIN && ahead && unsynced == 0 && STOP_CLEARS ->
  printf("ACT: 0 stops cleanly and restarts\n");
  ahead = 0; spent = 0
} }

/* ---- the view change --------------------------------------------------------------------------------------- */

#ifdef ADMITS_WITHOUT_OFFER
#define OFFERED(promisers) HAS(promisers, AUTHOR)
#else
#define OFFERED(promisers) offered
#endif
#ifdef FLOOR_OF_ALL
#define BINDS_FLOOR(j) 1
#else
#define BINDS_FLOOR(j) WRITES(j, newest)
#endif
#ifdef BASE_OF_WRITERS
#define BINDS_BASE(j) WRITES(j, newest)
#else
#define BINDS_BASE(j) 1
#endif
#define KEEP 0
#define RENEW 1

/* The parameters of the next step. They are 0 between steps. */
byte promisers, next, origin, node, target;

/* These members have promised, and want these writers. A peer offers as soon as it has entered the view. */
inline want(p, w, o) { d_step {
  newest < LAST && WITHIN(p | (w & ~1 & ~writers[newest]), PRESENT) &&
  (o == KEEP || (renewed == UNSET && view[AUTHOR] == newest && spent)) &&
  (o == RENEW || !HAS(w, AUTHOR) || WRITES(AUTHOR, newest) || OFFERED(p)) ->
  promisers = p; next = w; origin = o
} }

/* The author's word is left out of the base if a majority of others has promised. */
inline change() { d_step {
  q = UNSET; c = base[newest];
  FOR(i, N)
    WHEN(HAS(promisers, i))
      WHEN(BINDS_FLOOR(i) && ceiling[i] < q) q = ceiling[i] DONE;
      WHEN(OPEN(newest) && BINDS_BASE(i) && (i != AUTHOR || SIZE(promisers) == N / 2 + 1)) c = c | held[i] DONE
    DONE;
  END(i);
#ifdef CLOSED_BASE_MOVES
  WHEN(!OPEN(newest)) c = c | log[1] DONE;
#endif
  WHEN(q == UNSET) q = 0 DONE;
#ifndef FLOOR_NOT_CARRIED
  WHEN(q < floor[newest]) q = floor[newest] DONE;
#endif
  printf("ACT: members %d decide view %d: writers %d, base %d, floor %d\n", promisers, newest + 1, next, c, q);
#ifndef ONLY_FINAL
  FOR(k, STAMPS + 1) m = ACKED(1 << k); MUST(SIZE(m) <= N / 2 || HAS(c, k), "ACT: BROKEN ACKNOWLEDGED\n"); END(k);
#endif
  newest++; writers[newest] = next; base[newest] = c; floor[newest] = q;
  WHEN(origin == RENEW) printf("ACT: view %d has a new origin of 0\n", newest); renewed = newest DONE;
#ifndef STALE_OFFER
  offered = 0;
#endif
  q = 0; c = 0; m = 0; promisers = 0; next = 0; origin = 0
} }

inline learn(j, v) { d_step {
  view[j] < v && v <= newest && (j != AUTHOR || unsynced == 0) -> node = j; target = v
} }

/* The node fetches the base, and enters in one commit. */
inline enter(j, v) { d_step {
  printf("ACT: %d enters view %d\n", j, v);
  WHEN(j == AUTHOR && !OPEN(v) && !WITHIN(held[j], base[v]))
    printf("ACT: 0 has void batches: its origin is spent\n");
    spent = 1;
#ifdef SPENT_BY_DISK_ONLY
    voided = 1;
#endif
#ifndef SPENT_NOT_DURABLE
    ahead = 1
#endif
  DONE;
#ifndef RESUMES_BELOW_FLOOR
  WHEN(j == AUTHOR && OPEN(v) && !OPEN(view[j]) && clock < floor[v]) clock = floor[v] DONE;
#endif
  WHEN(j == AUTHOR && FIRST_ORIGIN && v >= renewed) clock = 0; ceiling[j] = floor[v] DONE;
#ifdef VOID_KEPT
  held[j] = held[j] | base[v];
#else
  held[j] = (OPEN(v) -> held[j] | base[v] : base[v]);
#endif
  view[j] = v; node = 0; target = 0
} }

/* ---- the run ----------------------------------------------------------------------------------------------- */

#if STAMPS > 1
#define EACH_STAMP(step, x) :: step(x, 1) :: step(x, 2)
#else
#define EACH_STAMP(step, x) :: step(x, 1)
#endif
#define STORES(j) EACH_STAMP(store, j)
#define LEARNS(j) :: learn(j, 1) :: learn(j, 2) :: learn(j, 3)

#ifdef FEW_WRITERS
#define FEW(p) :: want(p, 2, KEEP)
#else
#define FEW(p)
#endif
#define WITH_AUTHOR(p, next) :: want(p, next, KEEP) :: want(p, next, RENEW)
#if N == 3
#define BY(p) WITH_AUTHOR(p, 7) WITH_AUTHOR(p, 5) WITH_AUTHOR(p, 3) :: want(p, 6, KEEP) FEW(p)
#define WISHES BY(3) BY(5) BY(6) BY(7)
#define EACH_NODE(steps) steps(0) steps(1) steps(2)
#else
#define BY(p) WITH_AUTHOR(p, 25) :: want(p, 28, KEEP)
#define WISHES BY(7) BY(14) BY(25) BY(28) BY(29)
#define EACH_NODE(steps) steps(0) steps(1) steps(2) steps(3) steps(4)
#endif

init {
  writers[0] = W0;
  offer();
  do
  :: atomic {
      if
      EACH_STAMP(write, 0) EACH_STAMP(write, 1) EACH_STAMP(finalize, newest) :: sync() :: crash() :: stop()
      EACH_NODE(STORES)
      :: if WISHES fi; change()
      :: if EACH_NODE(LEARNS) fi; enter(node, target)
      fi;
      check(); offer() }
#ifdef REACH
  :: d_step { REACHED -> assert(false) }
#endif
  od
}
