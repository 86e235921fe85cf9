/* decision.pml - votes on the next view of nodes that are no members of this one.
 *
 * A majority of the members decides on the next view. Of an even number of members, half may be away for long, or for
 * ever. Two rules of docs/internals/views.md let the other half go on. Neither changes the number of votes needed:
 *   27  The tie-breaker, a former member, has a vote besides the members.
 *   28  There are two members and no tie-breaker, and one of them has lost its disk. Its new self votes in its place,
 *       with a neutral word: no acks, no accepted value.
 * This model has one decision, with the steps of all voters in every order. finality.pml has both rules over several
 * views, with floors and bases.
 *
 *   ONE VALUE     at most one value is decided
 *   ACKNOWLEDGED  an entry that a majority of the members has acked is in the base of the decided value
 *
 * What is abstracted, and why a counterexample is not lost by it:
 *   - Messages are facts, as in finality.pml. A neutral word needs no state: a node that has lost its disk gives it to
 *     every proposer at any time. If its old self has answered as well, the proposer may hear either answer.
 *   - One entry is enough, since acks of others do not touch it. Every member has it.
 *   - A value is known by the ballot that chose it. Two ballots that choose the same members count as two values.
 *   - A proposer goes on with its ballot even if it has promised a higher one.
 *   - A member that loses its disk without rule 28 says nothing more. No step is needed for that.
 *
 * Configurations: PAIR and FOUR, that many members and a tie-breaker; LOSS, two members without one, each of which may
 * lose its disk, as in every view of two under rules 2; RISE, a PAIR in which member 0 proposes rules 2, and member 1
 * runs a program that can neither accept nor read such a value.
 *
 * Mutations:
 *   OF_THREE               PAIR, LOSS: the rule holds for three members, too
 *   OF_FOUR                LOSS: it holds for four members. Each count has at most one neutral word, and still two
 *                          disks, lost one after the other, decide two values
 *   TIE_BREAKER_FORGETS    PAIR: a tie-breaker that has lost its disk votes with an empty one
 *   NEUTRAL_BESIDES_TIE    PAIR: a neutral word counts although there is a tie-breaker
 *   SILENCE_IS_LOSS        LOSS: a proposer counts a silent member as one that has lost its disk
 *   BALLOT_OUTLIVES_DISK   LOSS: a proposer that has lost its disk goes on with its ballot
 *   TIE_BREAKER_STAYS      LOSS: a former member still votes under rules 2
 *   RULES_OF_PROGRAM       RISE: a proposer that knows rules 2 applies them to a view of rules 1
 *   NEW_VALUE_LEFT_OUT     RISE: a promise to an older program leaves out an accepted value of rules 2
 */
#include "definitions.pml"

/* ---- configurations ---------------------------------------------------------------------------------------- */

#if defined(OF_THREE)
#define N 3
#elif defined(OF_FOUR) || defined(FOUR)
#define N 4
#else
#define N 2
#endif

#ifdef LOSS
#define REACHED decided == 2 && lost == 1 && acked == 3
#ifdef TIE_BREAKER_STAYS
#define VOTERS (N + 1)
#else
#define VOTERS N
#endif
#elif defined(RISE)
#define REACHED decided == 3 && accepted[3] == 5 && SIZE(acked) == VOTES
#define VOTERS (N + 1)
#else              /* the tie-breaker is voter N */
#define REACHED decided == 2 && !HAS(accepted[2], 0) && SIZE(acked) == VOTES
#define VOTERS (N + 1)
#endif

#define VOTES (N / 2 + 1)
#if N == 2
#define BALLOTS 3
#else
#define BALLOTS 2
#endif
#define LOSSES 2
#define PROPOSER(b) (((b) - 1) % N)

/* ---- state ------------------------------------------------------------------------------------------------- */

byte acked;                     /* the members that have acked the entry */
byte lost;                      /* the members whose disk is lost */
byte promised[VOTERS];          /* durable: the highest ballot promised; above 0: wedged */

/* Of each ballot. */
byte promises[BALLOTS + 1];     /* who has sent a PROMISE, until the value is chosen */
byte accepted[BALLOTS + 1];     /* who has sent ACCEPTED */
byte value[BALLOTS + 1];        /* the ballot that chose its value first; 0: none proposed yet */

byte based;                     /* the ballots whose own value has the entry in its base */
byte decided;                   /* a value; 0: none yet */
#ifdef TIE_BREAKER_FORGETS
byte forgotten;                 /* the ballots that the tie-breaker has accepted on its old disk */
#define REPORTED(k) (accepted[k] & ~(HAS(forgotten, k) << N))
#elif defined(NEW_VALUE_LEFT_OUT)
#define REPORTED(k) (READS(PROPOSER(b), value[k]) -> accepted[k] : 0)
#else
#define REPORTED(k) accepted[k]
#endif

#ifdef RISE
#define READS(j, v) ((j) != 1 || (v) == 0 || PROPOSER(v) == 1)
#else
#define READS(j, v) 1
#endif
#if defined(RISE) && !defined(NEW_VALUE_LEFT_OUT)
#define ANSWERS(j, b) (!HAS(accepted[1], j) || READS(PROPOSER(b), value[1]))
#else
#define ANSWERS(j, b) 1
#endif

#define ALIVE(j) (!HAS(lost, j))
#ifdef BALLOT_OUTLIVES_DISK
#define RUNS(b) 1
#else
#define RUNS(b) ALIVE(PROPOSER(b))
#endif

/* Whether those who have spoken are enough, with a neutral word in the place of x. */
#define NOBODY 7
#define WITHOUT(x, spoken) ((spoken) & ~(1 << (x)))
#define ENOUGH(spoken, x) (SIZE(WITHOUT(x, spoken)) + ((x) != NOBODY) >= VOTES)
#ifdef SILENCE_IS_LOSS
#define NEUTRAL(b, x) ((x) != PROPOSER(b))
#elif defined(RULES_OF_PROGRAM)
#define NEUTRAL(b, x) ((x) == NOBODY || (HAS(lost, x) && PROPOSER(b) == 0))
#else
#define NEUTRAL(b, x) ((x) == NOBODY || HAS(lost, x))
#endif

/* ---- steps ------------------------------------------------------------------------------------------------- */

inline checkAcked() {
  MUST(decided == 0 || SIZE(acked) < VOTES || HAS(based, decided), "ACT: BROKEN ACKNOWLEDGED\n")
}

inline sayAck(j) { d_step {
  ALIVE(j) && promised[j] == 0 && !HAS(acked, j) ->
  printf("ACT: %d acks the entry\n", j);
  acked = acked | (1 << j);
  checkAcked()
} }

/* What it reports needs no copy: being wedged, it acks nothing more, and accepts nothing below b. */
inline promise(j, b) { d_step {
  ALIVE(j) && promised[j] < b && value[b] == 0 && ANSWERS(j, b) ->
  printf("ACT: %d promises ballot %d\n", j, b);
  promised[j] = b; promises[b] = promises[b] | (1 << j)
} }

/* The proposer has promised first. x is a member for which a neutral word counts, or nobody. */
inline propose(b, x) { d_step {
  RUNS(b) && HAS(promises[b], PROPOSER(b)) && value[b] == 0 && NEUTRAL(b, x) && ENOUGH(promises[b], x) ->
  WHEN(x != NOBODY) printf("ACT: a neutral word for %d counts\n", x) DONE;
  m = WITHOUT(x, promises[b]);
  FOR(k, b) WHEN((REPORTED(k) & m) != 0) c = value[k] DONE; END(k);
  if
  :: c > 0 -> value[b] = c
  :: else ->
    value[b] = b;
    WHEN((m & acked) != 0) based = based | (1 << b) DONE
  fi;
  printf("ACT: %d proposes value %d in ballot %d\n", PROPOSER(b), value[b], b);
  promises[b] = 0; m = 0; c = 0
} }

inline accept(j, b) { d_step {
  ALIVE(j) && value[b] != 0 && promised[j] <= b && !HAS(accepted[b], j) && READS(j, value[b]) ->
  printf("ACT: %d accepts ballot %d\n", j, b);
  promised[j] = b; accepted[b] = accepted[b] | (1 << j)
} }

inline decide(b, x) { d_step {
  RUNS(b) && value[b] != 0 && decided != value[b] && NEUTRAL(b, x) && ENOUGH(accepted[b], x) ->
  WHEN(x != NOBODY) printf("ACT: a neutral word for %d counts\n", x) DONE;
  printf("ACT: value %d is decided in ballot %d\n", value[b], b);
  MUST(decided == 0, "ACT: BROKEN ONE VALUE\n");
  decided = value[b];
  checkAcked()
} }

inline loseDisk(j) { d_step {
  ALIVE(j) && SIZE(lost) < LOSSES ->
  printf("ACT: %d loses its disk\n", j);
  lost = lost | (1 << j); promised[j] = 0
} }

#ifdef TIE_BREAKER_FORGETS
inline forget() { d_step {
  promised[N] > 0 && forgotten == 0 ->
  printf("ACT: %d loses its disk, and votes with an empty one\n", N);
  promised[N] = 0;
  FOR(k, BALLOTS + 1) WHEN(HAS(accepted[k], N)) forgotten = forgotten | (1 << k) DONE; END(k)
} }
#endif

/* ---- the run ----------------------------------------------------------------------------------------------- */

#if BALLOTS > 2
#define EACH_BALLOT(step, x) :: step(x, 1) :: step(x, 2) :: step(x, 3)
#define EACH_COUNT(x) :: propose(1, x) :: propose(2, x) :: propose(3, x) :: decide(1, x) :: decide(2, x) :: decide(3, x)
#else
#define EACH_BALLOT(step, x) :: step(x, 1) :: step(x, 2)
#define EACH_COUNT(x) :: propose(1, x) :: propose(2, x) :: decide(1, x) :: decide(2, x)
#endif
#define VOTER(j) EACH_BALLOT(promise, j) EACH_BALLOT(accept, j)
#if defined(LOSS) || defined(NEUTRAL_BESIDES_TIE) || defined(RULES_OF_PROGRAM)
#define MEMBER(j) VOTER(j) :: sayAck(j) :: loseDisk(j) EACH_COUNT(j)
#else
#define MEMBER(j) VOTER(j) :: sayAck(j)
#endif

init {
  do
  EACH_COUNT(NOBODY)
  MEMBER(0)
  MEMBER(1)
#if N > 2
  MEMBER(2)
#endif
#if N > 3
  MEMBER(3)
#endif
#if VOTERS > N
  VOTER(N)
#endif
#ifdef TIE_BREAKER_FORGETS
  :: forget()
#endif
#ifdef REACH
  :: d_step { REACHED -> assert(false) }
#endif
  od
}
