/* majority.pml - any majority of the members can continue, in whatever order they stopped and started.
 *
 * Rules 15, 31, 33 and 35 of docs/internals/views.md.
 * The run begins in any state that stops, crashes and drops can leave: any majority is up, any majority writes, any of
 * the members that are up have just started, and any of their origins are spent. From then on nothing fails. Every step
 * is progress, so every run ends.
 *
 *   CONTINUES  where no step is possible any more, every writer is up and beats
 *
 * A view change is one step, and all that are up enter the view. They can: a majority has accepted its base, and one
 * of those is up. finality.pml shows that a wedge ends. A member that has kept up is admitted only while stamps become
 * final, so that step cannot help, and is not here.
 *
 * Configurations: THREE, FOUR and FIVE members.
 *
 * Mutations, each of which one run must catch:
 *   NO_FORCED_ADMISSION       a change drops writers only if enough others remain
 *   OFFER_AFTER_CONFIRMATION  a member offers only once its own log is confirmed
 *   SPENT_PROPOSES_NOTHING    a writer whose origin is spent drops nobody
 *   SPENT_IS_LAGGARD          a change must drop the spent writers, too, since they do not beat
 *   RECALL_OF_OTHERS          a member does not count itself in the majority that checks its acks
 *   CONFIRMED_BY_MOST         the confirmation of all other writers does not suffice, as under rules 1
 */
#include "definitions.pml"

#if defined(THREE)
#define N 3
#elif defined(FOUR)
#define N 4
#else
#define N 5
#endif
#define VOTES (N / 2 + 1)
#define REACHED SIZE(up) == VOTES && SIZE(up & firstWriters) == 2 * VOTES - N && writers == BEATING

byte up, writers, spent;
byte voting;                    /* a majority has checked their acks */
byte confirmed;                 /* the others have confirmed their own logs */
#ifdef REACH
byte firstWriters;
#endif

#define BEATING (up & confirmed & ~spent)
#define DECIDES (SIZE(voting) >= VOTES)

#ifdef RECALL_OF_OTHERS
#define RECALLED (SIZE(up) - 1 >= VOTES)
#else
#define RECALLED (SIZE(up) >= VOTES)
#endif

inline recall(j) { d_step {
  HAS(up & ~voting, j) && RECALLED ->
  printf("ACT: %d may vote\n", j);
  voting = voting | 1 << j
} }

#define BY_MOST (SIZE(up) - 1 > N - VOTES)
#ifdef CONFIRMED_BY_MOST
#define BY_WRITERS 0
#else
#define BY_WRITERS ((writers & ~up) == 0 && SIZE(up) >= VOTES)
#endif

inline confirm(j) { d_step {
  HAS(up & ~confirmed, j) && (BY_MOST || BY_WRITERS) ->
  printf("ACT: the log of %d is confirmed\n", j);
  confirmed = confirmed | 1 << j
} }

#if defined(NO_FORCED_ADMISSION)
#define OFFERS 0
#elif defined(OFFER_AFTER_CONFIRMATION)
#define OFFERS (voting & confirmed & ~writers)
#else
#define OFFERS (voting & ~writers)
#endif
#ifdef SPENT_PROPOSES_NOTHING
#define PROPOSERS (writers & voting & ~spent)
#else
#define PROPOSERS (writers & voting)
#endif
#ifdef SPENT_IS_LAGGARD
#define STAYING (writers & up & ~spent)
#else
#define STAYING (writers & up)
#endif

/* One change drops all laggards, and admits as few as it needs. A spent member has offered a new origin. */
inline drop() { d_step {
  DECIDES && PROPOSERS != 0 && (writers & ~up) != 0 && SIZE(STAYING | OFFERS) >= VOTES ->
  m = OFFERS; writers = STAYING;
  FOR(i, N)
    WHEN(HAS(m, i) && SIZE(writers) < VOTES) writers = writers | 1 << i; spent = spent & ~(1 << i) DONE;
  END(i);
  printf("ACT: a view with the writers %d is decided\n", writers);
  m = 0
} }

/* Rule 31. */
inline renew(j) { d_step {
  DECIDES && HAS(writers & spent & voting & confirmed, j) ->
  printf("ACT: %d becomes a new origin\n", j);
  spent = spent & ~(1 << j)
} }

#define MAYBE(set, j) if :: set = set | 1 << j :: skip fi
#define MEMBER(j) :: recall(j) :: confirm(j) :: renew(j)

init {
  /* Members are alike, so the first ones are up. */
  atomic {
    FOR(k, N)
      if :: up = up | 1 << k :: k >= VOTES fi;
      if :: writers = writers | 1 << k :: SIZE(writers) + N - k > VOTES fi;
      WHEN(HAS(up, k))
        MAYBE(spent, k);
        if :: voting = voting | 1 << k; confirmed = confirmed | 1 << k :: skip fi
      DONE;
    END(k);
#ifdef REACH
    firstWriters = writers;
#endif
    printf("ACT: members %d are up, %d write, %d are spent, %d have just started\n", up, writers, spent, up & ~voting)
  }
  do
  MEMBER(0) MEMBER(1) MEMBER(2) MEMBER(3) MEMBER(4)
  :: drop()
  :: timeout -> MUST((writers & ~BEATING) == 0, "ACT: BROKEN CONTINUES\n"); break
#ifdef REACH
  :: d_step { REACHED -> assert(false) }
#endif
  od
}
