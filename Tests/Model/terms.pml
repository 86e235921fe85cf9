/* terms.pml - a batch leaves its author before the author's sync. Nodes do not use terms yet.
 *
 * The rules T1 to T8 of docs/views.md, "Terms". Node 0 is the author, 1 and 2 are its peers. The author may restart at
 * any point and lose the tail that it has sent and not synced. One view change may run at the same time.
 *
 *   FINALITY      all that was ever final is one log, which the base continues: no entry is replaced, and none appears
 *                 below a final stamp
 *   ACKNOWLEDGED  what was final in view 0 is in the base of view 1
 *   ACCEPTED      an accepted entry stays in its author's log, and no other entry becomes final in its place or before
 *                 it. It may lie past the cut of a sealed author, void, as it may without terms
 *   HELD          a member of view 1 holds the base
 *   EQUIVOCATION  the author never signs two batches that are proof against it
 *
 * What is abstracted, and why a counterexample is not lost by it:
 *   - Messages are facts, as in finality.pml. A batch or a mark of any term may arrive at any later time, or never.
 *   - An entry is final as soon as a majority of one view has acked it, by hash. The protocol needs beats as well, so
 *     it is never sooner. This allows a beat to name a head that its author has not synced.
 *   - There are no stamps. The ceiling puts a term's stamps and beats above those of all earlier terms. So only the
 *     first beat of a term adds something: it makes final that no other entry of an earlier term ever counts.
 *   - The author uses one answer. Of two answers, it would use the better one only.
 *   - A question of an earlier term has no step: its answer is ignored, and its fence only forbids steps.
 *   - There are no ballots: finality.pml shows that one value is decided. Until then, any majority's promises may give
 *     a new base, and members may fetch each of these. If all three promise, rule 10 leaves the author's word out, so
 *     the base is that of the two peers.
 *   - A new term without a crash is a sync and a restart.
 *   - Anybody can fetch what was reported. The model does not ask who serves it.
 *   - Not here: more members, a second view change, lost disks, liars, quarantine, resubmission, liveness.
 *
 * Configurations: SEAL, the change seals the author; KEEP, the author stays a member and writes on in view 1.
 *
 * Mutations, each of which one run must catch:
 *   T1  TERM_NOT_DURABLE      a restart uses the last term again
 *       LONGEST_COUNTS        the longer log counts, whatever its term
 *   T2  OWN_ACK_BEFORE_SYNC   the author's own ack counts as soon as the batch leaves
 *       ACCEPTED_BEFORE_SYNC  the client is told as soon as the batch leaves
 *   T3  NO_QUESTION           the author continues at the end of its own disk
 *       FENCE_NOT_DURABLE     a peer that has answered restarts, and takes earlier terms again
 *   T4  MARK_NOT_DURABLE      a mark leaves before the author's sync, as a batch does
 *       MARK_NOT_IN_PROMISE   a PROMISE names the last entry, and no mark behind it
 *       FORK_ACROSS_TERMS     two batches for one sequence are proof, whatever their terms
 *   T5  ONE_ACK_IS_FINAL      one ack is enough
 *   T6  NO_CONFIRMATION       the author writes and beats as soon as its mark is on its own disk
 *   T7  MARK_WHILE_WEDGED     a wedged member writes, takes and confirms marks
 *   T8  MARK_OUTLIVES_VIEW    a mark of view 0 counts in view 1, although the base does not have it
 *       FIVE_RULES            T1 to T5 alone: the last three mutations together
 * A variant that must not break anything: DURABLE_BEATS, a beat names only what its author has synced, as it does
 * without terms. Then nothing is final without the author's ack, and NO_QUESTION is safe.
 */
#include "definitions.pml"

/* ---- configurations ---------------------------------------------------------------------------------------- */

#ifdef SEAL        /* the author fetches a lost entry, writes on, and is sealed with an accepted entry void */
#define REACHED decided && (base & fetched) != 0 && (accepted & ~base) != 0
#else              /* the author drops a lost entry that a peer holds; its third term begins and beats in view 1 */
#define REACHED HOLDS(beaten, MARK(3)) && markView[3] == 1 && (ACKED(0, 1) & ~beaten & ALL_ENTRIES) != 0
#endif

#ifndef TERMS
#define TERMS 3    /* 2 to 4 */
#endif
#ifndef ENTRIES
#define ENTRIES 2  /* written in all terms together; a term has room for two */
#endif

#ifdef FIVE_RULES
#define NO_CONFIRMATION
#define MARK_WHILE_WEDGED
#define MARK_OUTLIVES_VIEW
#endif
#ifdef DURABLE_BEATS
#define NO_QUESTION
#endif

/* ---- logs -------------------------------------------------------------------------------------------------- */

/* A log is a set with three bits for each term: its mark, its first entry and its second. A bit stands for a hash, and
 * so for all before it. A prefix is a subset, and the greater number is the log of the later term, then the longer one.
 * Traces print a log in octal, one digit a term, the first term last: 13 is the mark of term 2 behind one entry. */
#define MARK(t) (1 << (3 * ((t) - 1)))
#define OF_TERM(t) (7 * MARK(t))
#define ALL_MARKS (MARK(1) | MARK(2) | MARK(3) | MARK(4))
#define ALL_ENTRIES (6 * ALL_MARKS)
#define HOLDS(log, part) (((part) & ~(log)) == 0)
#define IN_TERM(log, t) ((log) >= MARK(t) && (log) < MARK((t) + 1))
#define NEXT(log, t) (((log) & OF_TERM(t)) + MARK(t))    /* the bit that continues a log of term t */
#define COUNT(log, t) (HAS(log, 3 * (t) - 2) + HAS(log, 3 * (t) - 1))
#define LENGTH(log) (COUNT(log, 1) + COUNT(log, 2) + COUNT(log, 3) + COUNT(log, 4))
#ifdef LONGEST_COUNTS
#define BETTER(a, b) (LENGTH(a) > LENGTH(b) || (LENGTH(a) == LENGTH(b) && (a) > (b)))
#else
#define BETTER(a, b) ((a) > (b))
#endif

/* ---- state ------------------------------------------------------------------------------------------------- */

#define N 3
#define AUTHOR 0

/* Durable. */
byte term = 1;                  /* the author's */
short disk[N] = 1;              /* each node's copy of the author's log */
byte fence[N];                  /* a peer takes nothing of a term below this */
byte view[N];
byte wedged;                    /* who has promised, and is still in view 0 */
/* In memory. */
short received[N] = 1;          /* the copy as it will be after the next sync */
bit asking;                     /* the author's term has no mark yet */

/* Facts. */
short sent[TERMS + 1];          /* the log of each term, as far as it has left the author */
byte markView[TERMS + 1];       /* the view that each term's mark names */
short answer[N];                /* to the question of this term, in the author's view; 0: none */
short acked[2 * N];             /* all that a node has ever acked in a view */
short reported[N];              /* what its PROMISE says; 0: none */
short base;                     /* of the value proposed last; 0: none */
bit decided;

/* Ghosts. */
short accepted;                 /* the log up to the last entry that a client was told of */
short beaten;                   /* the log up to the last mark that a beat has made final */
#ifdef REACH
short fetched;
#endif
short set;                      /* scratch */

#define WEDGED(j) HAS(wedged, j)
#define ACKED(v, j) acked[(v) * N + (j)]
#define BY_MAJORITY(v) ((ACKED(v, 0) & (ACKED(v, 1) | ACKED(v, 2))) | (ACKED(v, 1) & ACKED(v, 2)))
#if defined(ONE_ACK_IS_FINAL)
#define FINAL(v) (ALL_ENTRIES & (ACKED(v, 0) | ACKED(v, 1) | ACKED(v, 2)))
#elif defined(DURABLE_BEATS)
#define FINAL(v) (ALL_ENTRIES & BY_MAJORITY(v) & ACKED(v, AUTHOR))
#else
#define FINAL(v) (ALL_ENTRIES & BY_MAJORITY(v))
#endif

#if defined(NO_CONFIRMATION)
#define CONFIRMED 1
#elif defined(MARK_WHILE_WEDGED)
#define CONFIRMED HOLDS(disk[1] | disk[2], MARK(term))
#else
#define CONFIRMED HOLDS(BY_MAJORITY(0) | BY_MAJORITY(view[AUTHOR]), MARK(term))
#endif
#define MAY_WRITE (!asking && IN_TERM(received[AUTHOR], term) && CONFIRMED)
#ifdef MARK_WHILE_WEDGED
#define TAKES_MARKS(j) 1
#else
#define TAKES_MARKS(j) (!WEDGED(j))
#endif
#ifdef MARK_OUTLIVES_VIEW
#define MARK_COUNTS(j, t) (markView[t] <= view[j])
#else
#define MARK_COUNTS(j, t) (markView[t] == view[j])
#endif

/* ---- invariants -------------------------------------------------------------------------------------------- */

/* Sets `ok`: whether the entries of `set` are just those that come before its newest entry or mark. */
inline isOneLog() {
  FOR(i, 3 * TERMS) WHEN(HAS(set, i)) k = i DONE; END(i);
  ok = ((set ^ (sent[k / 3 + 1] & ((2 << k) - 1))) & ALL_ENTRIES) == 0; k = 0
}

/* Possible in every state, and changes none. */
inline check() { d_step {
  set = FINAL(0) | FINAL(1) | beaten | (decided -> base : 0);
  isOneLog();
  MUST(ok, "ACT: BROKEN FINALITY\n");
  MUST(!decided || HOLDS(base, FINAL(0)), "ACT: BROKEN ACKNOWLEDGED\n");
  set = set | accepted;
  isOneLog();
  MUST(ok && HOLDS(disk[AUTHOR] | received[AUTHOR], accepted), "ACT: BROKEN ACCEPTED\n");
  FOR(i, N) MUST(view[i] == 0 || HOLDS(disk[i], base & ALL_ENTRIES), "ACT: BROKEN HELD\n"); END(i);
  set = 0; ok = 0
} }

/* ---- entries and acks -------------------------------------------------------------------------------------- */

/* A commit. The node acks what is on its disk, unless it is wedged. */
inline commit(j) {
  disk[j] = received[j];
  WHEN(!WEDGED(j)) ACKED(view[j], j) = ACKED(view[j], j) | disk[j] DONE
}

/* T2: the batch leaves at once. A wedged author takes orders, too. */
inline write() { d_step {
  MAY_WRITE && COUNT(received[AUTHOR], term) < 2 ->
  FOR(i, TERMS) set = set | sent[i + 1]; END(i);
  if
  :: LENGTH(set) < ENTRIES ->
    printf("ACT: 0 sends entry %d in term %d\n", LENGTH(received[AUTHOR]) + 1, term);
#ifdef FORK_ACROSS_TERMS
    FOR(i, term) MUST(LENGTH(sent[i + 1]) <= LENGTH(received[AUTHOR]), "ACT: BROKEN EQUIVOCATION\n"); END(i);
#else
    MUST(LENGTH(sent[term]) <= LENGTH(received[AUTHOR]), "ACT: BROKEN EQUIVOCATION\n");
#endif
    received[AUTHOR] = received[AUTHOR] | NEXT(received[AUTHOR], term); sent[term] = received[AUTHOR]
#ifdef OWN_ACK_BEFORE_SYNC
    WHEN(!WEDGED(AUTHOR)) ACKED(view[AUTHOR], AUTHOR) = ACKED(view[AUTHOR], AUTHOR) | received[AUTHOR] DONE
#endif
#ifdef ACCEPTED_BEFORE_SYNC
    accepted = accepted | received[AUTHOR]
#endif
  :: else
  fi;
  set = 0
} }

inline sync(j) { d_step {
  received[j] != disk[j] ->
  printf("ACT: %d syncs log %o\n", j, received[j]);
  WHEN(j == AUTHOR && (received[j] & ~disk[j] & ALL_ENTRIES) != 0)
    printf("ACT: 0 tells its client: accepted\n");
    accepted = accepted | received[j]
  DONE;
  commit(j)
} }

inline receive(j, t) { d_step {
  t >= fence[j] && IN_TERM(received[j], t) && (sent[t] & ~received[j] & OF_TERM(t)) != 0 ->
  received[j] = received[j] | NEXT(received[j], t);
  printf("ACT: %d receives entry %d of term %d\n", j, LENGTH(received[j]), t)
} }

/* The first beat of a term makes stamps final as soon as a majority has acked the entries before the mark. */
inline beat() { d_step {
  MAY_WRITE && !WEDGED(AUTHOR) && term > 1 && !HOLDS(beaten, MARK(term)) &&
  HOLDS(FINAL(view[AUTHOR]), received[AUTHOR] & (MARK(term) - 1) & ALL_ENTRIES) ->
  printf("ACT: 0 beats in term %d, and reports final that nothing else comes before its mark\n", term);
  beaten = beaten | (received[AUTHOR] & (2 * MARK(term) - 1))
} }

/* ---- a start ----------------------------------------------------------------------------------------------- */

/* Rule 9: after a restart, a PROMISE reports all that is on the disk, acked or not. */
inline loseMemory(j) {
  received[j] = disk[j];
  WHEN(WEDGED(j) && !decided) reported[j] = disk[j] DONE
}

/* T1. */
inline restartAuthor() { d_step {
  term < TERMS ->
#ifndef TERM_NOT_DURABLE
  term++;
#endif
  printf("ACT: 0 restarts in term %d with log %o\n", term, disk[AUTHOR]);
  loseMemory(AUTHOR);
  asking = 1; answer[1] = 0; answer[2] = 0
} }

inline restartPeer(j) { d_step {
  printf("ACT: %d restarts with log %o\n", j, disk[j]);
#ifdef FENCE_NOT_DURABLE
  fence[j] = 0;
#endif
  loseMemory(j)
} }

/* T3: the commit of the fence syncs all that has arrived. A wedged peer answers, too. */
inline sayAnswer(j) { d_step {
  asking && answer[j] == 0 && view[j] == view[AUTHOR] && received[j] == disk[j] ->
  printf("ACT: %d answers term %d with log %o\n", j, term, disk[j]);
  fence[j] = term; answer[j] = disk[j]
} }

inline fetch(j) { d_step {
  asking && answer[j] != 0 && BETTER(answer[j], disk[AUTHOR]) && TAKES_MARKS(AUTHOR) ->
  printf("ACT: 0 fetches log %o from %d\n", answer[j], j);
#ifdef REACH
  fetched = fetched | (answer[j] & ~disk[AUTHOR]);
#endif
  received[AUTHOR] = answer[j];
  commit(AUTHOR)
} }

#ifdef NO_QUESTION
#define ANSWERED(j) 1
#else
#define ANSWERED(j) (answer[j] != 0 && !BETTER(answer[j], disk[AUTHOR]))
#endif

/* T4: the mark leaves after the author's sync. */
inline writeMark(j) { d_step {
  asking && ANSWERED(j) && TAKES_MARKS(AUTHOR) ->
  received[AUTHOR] = received[AUTHOR] | MARK(term);
  printf("ACT: 0 continues in term %d after entry %d: log %o\n", term, LENGTH(received[AUTHOR]), received[AUTHOR]);
#ifndef MARK_NOT_DURABLE
  commit(AUTHOR);
#endif
  sent[term] = sent[term] | received[AUTHOR]; markView[term] = view[AUTHOR];
  asking = 0; answer[1] = 0; answer[2] = 0
} }

/* T4: a peer takes a mark together with all before it, and sets any other tail aside. */
inline receiveMark(j, t) { d_step {
  sent[t] != 0 && t >= fence[j] && received[j] < MARK(t) && TAKES_MARKS(j) && MARK_COUNTS(j, t) ->
  received[j] = sent[t] & (2 * MARK(t) - 1);
  printf("ACT: %d receives the mark of term %d: log %o\n", j, t, received[j])
} }

/* ---- the view change --------------------------------------------------------------------------------------- */

/* Until its wedge a node has acked all of its disk. */
inline promise(j) { d_step {
  view[j] == 0 && !WEDGED(j) ->
  wedged = wedged | (1 << j);
  WHEN(!decided) reported[j] = disk[j] DONE;
#ifdef OWN_ACK_BEFORE_SYNC
  WHEN(!decided && j == AUTHOR) reported[j] = received[j] DONE;
#endif
  printf("ACT: %d promises with log %o\n", j, disk[j])
} }

#ifdef MARK_NOT_IN_PROMISE
#define DROP_LAST_MARKS(log) \
  FOR(i, TERMS - 1) WHEN(log / MARK(TERMS - i) == 1) log = log - MARK(TERMS - i) DONE; END(i)
#else
#define DROP_LAST_MARKS(log) skip
#endif

inline propose(a, b) { d_step {
  !decided && reported[a] != 0 && reported[b] != 0 ->
  base = reported[a]; set = reported[b];
  DROP_LAST_MARKS(base); DROP_LAST_MARKS(set);
  WHEN(BETTER(set, base)) base = set DONE; set = 0;
  printf("ACT: the promises of %d and %d give base %o\n", a, b, base)
} }

#ifdef SEAL
#define FETCHES_BASE(j) (!decided)
#else
#define FETCHES_BASE(j) 1
#endif
#define HAS_BASE(j) (WEDGED(j) && HOLDS(disk[j] & received[j], base))

/* T8: the base overrides a fence and a later term. */
inline fetchBase(j) { d_step {
  base != 0 && WEDGED(j) && FETCHES_BASE(j) && !HOLDS(received[j], base) ->
  printf("ACT: %d fetches base %o\n", j, base);
  received[j] = base;
  commit(j)
} }

inline decide() { d_step {
  !decided && base != 0 && HAS_BASE(0) + HAS_BASE(1) + HAS_BASE(2) >= 2 ->
  printf("ACT: view 1 is decided with base %o\n", base);
  decided = 1;
  FOR(i, N) reported[i] = 0; END(i)
} }

/* T8: terms later than the base's end here. If the author's is one of them, it writes nothing before its next term.
 * SEAL needs no such step: a peer that has entered says nothing more of a sealed log. */
inline enter(j) { d_step {
  decided && HAS_BASE(j) && received[j] == disk[j] ->
#ifndef MARK_OUTLIVES_VIEW
  FOR(i, TERMS) WHEN(base < MARK(i + 1)) received[j] = received[j] & ~OF_TERM(i + 1) DONE; END(i);
#endif
  printf("ACT: %d enters view 1 with log %o\n", j, received[j]);
  view[j] = 1; wedged = wedged & ~(1 << j);
  WHEN(j == AUTHOR) answer[1] = 0; answer[2] = 0 DONE;
  commit(j)
} }

/* ---- the run ----------------------------------------------------------------------------------------------- */

#if TERMS > 3
#define LATER_TERMS(step, j) :: step(j, 2) :: step(j, 3) :: step(j, 4)
#elif TERMS > 2
#define LATER_TERMS(step, j) :: step(j, 2) :: step(j, 3)
#else
#define LATER_TERMS(step, j) :: step(j, 2)
#endif
#ifdef SEAL
#define ENTERS(j)
#else
#define ENTERS(j) :: enter(j)
#endif
#ifdef NO_QUESTION
#define QUESTION(j)
#else
#define QUESTION(j) :: sayAnswer(j) :: fetch(j)
#endif
#define MEMBER(j) :: sync(j) :: promise(j) :: fetchBase(j) ENTERS(j)
#define PEER(j) :: receive(j, 1) LATER_TERMS(receive, j) LATER_TERMS(receiveMark, j) QUESTION(j) :: writeMark(j) \
  :: restartPeer(j)

init {
  d_step { sent[1] = MARK(1); FOR(i, N) ACKED(0, i) = MARK(1); END(i); skip }
  do
  :: check()
  :: write() :: beat() :: restartAuthor()
  MEMBER(0) MEMBER(1) MEMBER(2)
  PEER(1) PEER(2)
  :: propose(0, 1) :: propose(0, 2) :: propose(1, 2) :: decide()
#ifdef REACH
  :: d_step { REACHED -> assert(false) }
#endif
  od
}
