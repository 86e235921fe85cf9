/* recall.pml - after a start, a member votes only when its disk covers what it has acked.
 *
 * Rule 15 of docs/internals/views.md. Node 0 has written a batch. The disk of node 1 may be set back to before it.
 * Node 1 cannot tell, so after every start it asks the others. One view change follows.
 *
 *   COVERED   the base holds the batch if it was final at a member before that member answered
 *   FINALITY  (ALL) the base holds the batch if it is final anywhere
 *
 * What is abstracted, and why a counterexample is not lost by it:
 *   - A member acks what it stores. It hears node 1's ack at any later time, or never, and forgets it in a restart.
 *   - A view change is one step, as in writers.pml, and the batch can always be fetched.
 *   - Not here: a second disk that is set back, and a promise or an accepted value that is lost with it. No check
 *     covers those.
 *
 * Configurations: MOST, a majority answers, counting node 1; ALL, every member does. The option FIVE has five members.
 *
 * Mutations, each of which one run must catch:
 *   VOTES_BEFORE_CHECK  ALL: node 1 votes before it has the answers
 *   VOTES_BEFORE_FETCH  node 1 votes before its disk covers them
 *   HEARD_ACKS_ONLY     ALL: an answer has only the acks that its sender remembers, not what its own disk holds
 *   SILENT_HOLDER       MOST: FINALITY is demanded. This is a limit of the protocol: if the other holders are silent,
 *                       the rest cannot tell this run from one without the batch, in which they must continue
 */
#include "definitions.pml"

#ifdef FIVE
#define N 5
#else
#define N 3
#endif
#define VOTES (N / 2 + 1)
#ifdef ALL
#define ANSWERS N
#else
#define ANSWERS VOTES
#endif
#define REACHED isSetBack && isOwed && decided == 6 + 8 * (N == 5) && (holds & decided) == 2

byte holds = 1;                 /* whose disk has the batch */
byte acked = 1;
byte heard;                     /* who remembers the ack of node 1 */
byte answered = 2;              /* since node 1 started; it counts itself */
bit isClaimed;                  /* an answer has named the batch */
byte decided;                   /* the members whose promises gave the base */

/* Ghosts. */
byte final;                     /* who has made the batch final */
bit isSetBack;
bit isOwed;                     /* one of those has answered since */

inline store(j) { d_step {
  !HAS(holds, j) ->
  printf("ACT: %d stores and acks the batch\n", j);
  holds = holds | 1 << j; acked = acked | 1 << j
} }

inline hear(j) { d_step {
  HAS(acked, 1) && !HAS(heard, j) ->
  printf("ACT: %d hears the ack of 1\n", j);
  heard = heard | 1 << j
} }

inline finalize(j) { d_step {
  HAS(holds & ~final, j) && SIZE(acked & ~2) + HAS(heard, j) >= VOTES ->
  printf("ACT: %d makes the batch final\n", j);
  final = final | 1 << j
} }

inline restart(j) { d_step {
  HAS(heard, j) ->
  printf("ACT: %d restarts\n", j);
  heard = heard & ~(1 << j)
} }

inline setBack() { d_step {
  !isSetBack && HAS(holds, 1) ->
  printf("ACT: 1 starts with a disk that was set back\n");
  isSetBack = 1; holds = holds & ~2
} }

#ifdef HEARD_ACKS_ONLY
#define CLAIMS(j) HAS(heard, j)
#else
#define CLAIMS(j) HAS(heard | holds, j)
#endif

inline answer(j) { d_step {
  isSetBack && !HAS(answered, j) ->
  printf("ACT: %d answers with %d batches\n", j, CLAIMS(j));
  answered = answered | 1 << j; isClaimed = isClaimed || CLAIMS(j); isOwed = isOwed || HAS(final, j)
} }

#if defined(VOTES_BEFORE_CHECK)
#define MAY_VOTE (!isClaimed || HAS(holds, 1))
#elif defined(VOTES_BEFORE_FETCH)
#define MAY_VOTE (SIZE(answered) >= ANSWERS)
#else
#define MAY_VOTE (SIZE(answered) >= ANSWERS && (!isClaimed || HAS(holds, 1)))
#endif

/* A majority without node 1 has one member with an intact disk that has acked whatever is final. */
inline change(promisers) { d_step {
  !isSetBack || MAY_VOTE ->
  decided = promisers;
  printf("ACT: members %d decide on a base of %d batches\n", decided, (holds & decided) != 0);
  MUST(!isOwed || (holds & decided) != 0, "ACT: BROKEN COVERED\n");
#if defined(ALL) || defined(SILENT_HOLDER)
  MUST(final == 0 || (holds & decided) != 0, "ACT: BROKEN FINALITY\n");
#endif
} }

#define PEER(j) :: store(j) :: hear(j) :: finalize(j) :: restart(j) :: answer(j)

init {
  do
  PEER(0) PEER(2)
  :: store(1) :: setBack()
#if N == 5
  PEER(3) PEER(4)
  :: change(14); break
#else
  :: change(6); break
#endif
  od;
#ifdef REACH
  assert(!(REACHED))
#endif
}
