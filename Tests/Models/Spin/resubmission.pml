/* resubmission.pml - what becomes of an order in the tail that a seal made void.
 *
 * Node A took an order and perhaps its cancel; it is sealed, and comes back as a new origin, which resubmits the void
 * tail. That may happen twice. Meanwhile the client may have retried the order at node B under its client order id,
 * and cancelled it, at B or at A. The model keeps the valid log in key order and replays it after every step. An entry
 * goes anywhere behind its author's last one, a cancel by dot also behind the entry of that dot: this covers all stamps
 * and all delays.
 *
 *   ONCE       an order takes effect once at most
 *   CANCELLED  an order whose cancel was accepted, by anybody, is not open once A has resubmitted its tail
 *   KEPT       any other order is open then
 *
 * An order has a set of names: its client order id, its dot, and (the rule this model is about) the first dot it ever
 * had, if it is a resubmission. A cancel has one name. Two orders that share a name are one.
 *
 * Abstracted: there is one order, since names of different orders never meet; prices, fills and expiry, which start
 * from an order's being open; the view change, whose only result here is where the tail is cut (finality.pml has it).
 *
 * Configurations: WITH_ID, WITHOUT_ID (of a client order id; without one a client cannot retry), and PLAIN, without id
 * and without the first dot, sealed once, cancels by way of A only: there the order of resubmission matters.
 *
 * Mutations:
 *   CANCEL_RESUBMITTED_FIRST     PLAIN: an order is resubmitted after its cancel
 *   REQUESTS_BEFORE_TAIL         PLAIN: A takes a cancel as a new origin before it has resubmitted its tail
 *   RESUBMITTED_TWICE            PLAIN: how far it got is durable only after the entry, and A crashes between the two
 *   NO_FIRST_DOT                 a resubmission does not name the first dot; a cancel that does finds nothing
 *   LAST_DOT                     it names the dot that it had last, not first; A is sealed twice
 *   NO_TOMBSTONE                 a cancel that finds no order is dropped
 *   DUPLICATE_PASSES_TOMBSTONE   a duplicate has no effect, not even that of a tombstone under one of its names
 *   FRESH_ID                     it is resubmitted without its client order id
 * Variants that must not break anything, with the first dot: RESUBMITTED_TWICE, and CANCEL_RESUBMITTED_FIRST, which is
 * what a node does. These configurations never forget a name.
 *
 * Configuration AGED has the rest: A stays no writer, and asks a writer to log its tail, one command at a time. The
 * tail has an order (a limit order, or one for the moment), and perhaps its cancel or a cancel-all. The client may also
 * cancel at B. Requests are lost, repeated and overtaken; A crashes and loses its progress; the writer is dropped with a
 * copy in its own tail; the book forgets names and tombstones, for their age or for lack of room.
 *
 *   CANCELLED  the order does not take effect after a cancel or cancel-all, void or not, was accepted
 *   ONE_END    the log gives the order one outcome; further copies are repeats
 *   KNOWN      when nothing more can happen, the log has its outcome and its cancel
 *   KEPT       a limit order takes effect unless it was cancelled or the book has forgotten something
 *
 * Assumed: no request is under way for minutes, and names do not run out of room between a copy and A's seeing it.
 *
 * Mutations of AGED:
 *   REJECTED_AT_HOME       an order for the moment is not logged
 *   WAITS_TO_WRITE         A sends nothing until it is a writer
 *   ORDER_FIRST            A sends its tail in log order
 *   NEXT_BEFORE_FINAL      A sends the order before the cancel's copy is final
 *   DONE_WHEN_SENT         A does not repeat a request
 *   NO_AGE                 the book takes an order of any age
 *   NO_ROOM_CHECK          the book takes an order although it has run out of room since
 *   CANCEL_ALL_FORGOTTEN   the book does not remember a cancel-all
 *   CANCEL_ALL_NOT_SENT    a void cancel-all is only rejected
 *   END_TAKES_NO_NAME      an order that is rejected does not take its first dot as a name
 *   SENDS_WHILE_BEHIND     after a long absence A sends before it has caught up
 *   WRITER_RESENDS         the writer sends A's order again from its own void tail
 */
#include "definitions.pml"

#ifdef AGED
#define ORDER 1
#define CANCEL 2
#define CANCEL_ALL 4

byte tail;          /* A's void commands */
byte done;          /* those that A has finished with */
byte flying;        /* requests under way */
byte final;         /* those with a final copy */
byte losses;
bool rests, accepted, behind, crashed, inWritersTail;
bool stone, mark, named, old, crowded;     /* the book */
byte ends;

inline apply(x) {
  final = final | x;
  if
  :: x == CANCEL -> WHEN(!named) stone = 1 DONE
  :: x == CANCEL_ALL ->
#ifndef CANCEL_ALL_FORGOTTEN
    mark = 1;
#endif
    skip
  :: x == ORDER && named -> printf("ACT: the copy is a repeat\n")
  :: x == ORDER && !named ->
    ends++; MUST(ends == 1, "ACT: BROKEN ONE_END\n");
    ok = rests;
#ifndef NO_AGE
    ok = ok && !old;
#endif
#ifndef NO_ROOM_CHECK
    ok = ok && !crowded;
#endif
#ifdef END_TAKES_NO_NAME
    named = ok;
#else
    named = 1;
#endif
    ok = ok && !stone && !mark;
    MUST(!(ok && accepted), "ACT: BROKEN CANCELLED\n");
    MUST(ok || !rests || accepted || old || crowded, "ACT: BROKEN KEPT\n");
    ok = 0
  fi
}

#ifdef ORDER_FIRST
#define IS_NEXT(x) (x == ORDER || (done & ORDER))
#elif defined(NEXT_BEFORE_FINAL)
#define IS_NEXT(x) (x != ORDER || (tail & ~ORDER & ~done & ~flying) == 0)
#else
#define IS_NEXT(x) (x != ORDER || (tail & ~ORDER & ~done) == 0)
#endif
#ifdef WAITS_TO_WRITE
#define MAY_SEND false
#elif defined(SENDS_WHILE_BEHIND)
#define MAY_SEND true
#else
#define MAY_SEND (!behind)
#endif
#ifdef DONE_WHEN_SENT
#define SENT(x) done = done | x
#else
#define SENT(x) skip
#endif
/* The steps of one void command. Until A has seen a final copy, it may ask again. */
#define STEPS(x) \
  :: atomic { (tail & ~done & ~flying & x) && IS_NEXT(x) && MAY_SEND && (!(final & x) || losses < 2) -> \
      printf("ACT: A asks a writer to log %d\n", x); flying = flying | x; SENT(x); \
      WHEN(final & x) losses++ DONE } \
  :: atomic { (flying & x) -> printf("ACT: a copy of %d is final\n", x); flying = flying & ~x; apply(x) } \
  :: atomic { (flying & x) && losses < 2 -> printf("ACT: the writer is dropped with a copy of %d\n", x); \
      flying = flying & ~x; losses++; inWritersTail = inWritersTail || x == ORDER }

init {
  atomic {
    if :: rests = 1 :: skip fi;
    if :: tail = ORDER :: tail = ORDER | CANCEL :: tail = ORDER | CANCEL_ALL fi;
    accepted = tail != ORDER;
    printf("ACT: A is dropped; its tail of %d (1 the order, 2 a cancel, 4 a cancel-all) is void\n", tail);
#ifdef REJECTED_AT_HOME
    WHEN(!rests) done = ORDER DONE;
#endif
#ifdef CANCEL_ALL_NOT_SENT
    tail = tail & ~CANCEL_ALL;
#endif
  }
  do
  STEPS(ORDER)
  STEPS(CANCEL)
  STEPS(CANCEL_ALL)
  :: atomic { (final & tail & ~done) || behind -> printf("ACT: A sees what is final\n"); done = done | (final & tail); behind = 0 }
  :: atomic { !crashed && done != tail -> printf("ACT: A crashes and restarts\n"); crashed = 1; done = 0 }
  :: atomic { !accepted && ends == 0 -> printf("ACT: B takes a cancel\n"); accepted = 1; apply(CANCEL) }
  :: atomic { !accepted && ends == 0 -> printf("ACT: B takes a cancel-all\n"); accepted = 1; apply(CANCEL_ALL) }
  :: atomic { !old && !flying -> printf("ACT: ten minutes pass\n"); old = 1; behind = 1; stone = 0; mark = 0; named = 0 }
  :: atomic { !crowded && !flying && !(final & ~done & ORDER) && (!(final & ORDER) || done == tail) ->
      printf("ACT: names and tombstones run out of room\n"); crowded = 1; stone = 0; mark = 0; named = 0 }
#ifdef WRITER_RESENDS
  :: atomic { inWritersTail -> printf("ACT: the writer sends the order again\n"); inWritersTail = 0; apply(ORDER) }
#endif
#ifdef REACH
  :: d_step { crashed && losses == 2 && old && done == tail -> assert(false) }
#endif
  :: timeout -> MUST(ends == 1 && (final & tail) == tail, "ACT: BROKEN KNOWN\n"); break
  od
}
#else

#define ID 1
#define DOT(round) (2 << (round))    /* of what A wrote before its first seal, after it, after the second */
#define DOT_AT_B 16
#define BY_A 0
#define BY_B 32
#define IS_CANCEL 128
#define AUTHOR(x) ((x) & BY_B)
#define NAMES(x) ((x) & 31)

#ifdef WITH_ID
#define CLIENT_ID ID
#else
#define CLIENT_ID 0
#endif
#ifdef FRESH_ID
#define ID_AGAIN 0
#else
#define ID_AGAIN CLIENT_ID
#endif
#ifdef PLAIN
#define SEALS 1
#else
#define SEALS 2
#endif
#if defined(PLAIN) || defined(NO_FIRST_DOT)
#define OLD_NAME 0
#elif defined(LAST_DOT)
#define OLD_NAME DOT(seals - 1)
#else
#define OLD_NAME DOT(0)
#endif
/* A resubmitted cancel names the first dot; without that rule, the new dot, if there is one yet. */
#if defined(PLAIN) || defined(NO_FIRST_DOT)
#define FIND_TARGET if :: again & 1 -> target = DOT(seals) :: else -> target = DOT(0) fi
#else
#define FIND_TARGET target = DOT(0)
#endif

#define LENGTH 8
byte log[LENGTH], length;
byte tail;              /* of A: bit 0, the order is in it; bit 1, a cancel is */
byte again;             /* what of that has been resubmitted */
byte seals;
bool wrote, sealed, retried, accepted, crashed;
bool orderKept;         /* the base has it, so no later seal cuts it off */
byte cancels;           /* taken by B and by A as a new origin */

byte p, target, known, tombs, opened, open;     /* scratch */

inline replay() { d_step {
  FOR(k, length)
    if
    :: !(log[k] & IS_CANCEL) && (NAMES(log[k]) & known) == 0 ->
      opened++; known = known | NAMES(log[k]);
      WHEN((NAMES(log[k]) & tombs) == 0) open = 1 DONE
    :: !(log[k] & IS_CANCEL) && (NAMES(log[k]) & known) != 0 ->
      known = known | NAMES(log[k]);
#ifndef DUPLICATE_PASSES_TOMBSTONE
      WHEN((NAMES(log[k]) & tombs) != 0) open = 0 DONE
#endif
    :: (log[k] & IS_CANCEL) && (NAMES(log[k]) & known) != 0 -> open = 0
    :: else ->
#ifndef NO_TOMBSTONE
      tombs = tombs | NAMES(log[k])
#else
      skip
#endif
    fi;
  END(k);
  MUST(opened <= 1, "ACT: BROKEN ONCE\n");
  WHEN(wrote && (again & tail) == tail && !sealed)
    MUST(!(accepted && open), "ACT: BROKEN CANCELLED\n");
    MUST(accepted || open, "ACT: BROKEN KEPT\n")
  DONE;
  known = 0; tombs = 0; opened = 0; open = 0; p = 0
} }

#define FIRST_ORDER(x) (NAMES(x) == (CLIENT_ID | DOT(0)) && !((x) & IS_CANCEL))
/* Puts x anywhere behind its author's last entry; a cancel of the first dot, which carries the stamp of that, behind it. */
inline write(x) {
  d_step {
    FOR(k, length)
      WHEN(AUTHOR(log[k]) == AUTHOR(x)) p = k + 1 DONE;
      WHEN(FIRST_ORDER(log[k]) && ((x) & IS_CANCEL) && NAMES(x) == DOT(0) && p <= k) p = k + 1 DONE;
    END(k)
  }
  do :: p < length -> p++ :: break od;
  skip;
  d_step {
    k = length;
    do :: k > p -> log[k] = log[k - 1]; k-- :: else -> break od;
    log[p] = x; length++; k = 0; p = 0
  }
}

/* A's entries from its round `seals` on leave the valid log. */
inline cutTail() {
  FOR(k, length)
    WHEN(!(AUTHOR(log[k]) == BY_A && HAS(cutting, (log[k] & IS_CANCEL) != 0))) log[m] = log[k]; m++ DONE;
  END(k);
  FOR(k, LENGTH) WHEN(k >= m) log[k] = 0 DONE; END(k);
  length = m; m = 0
}
byte cutting;

init {
  do
  :: atomic { !wrote -> printf("ACT: A takes the order\n"); wrote = 1; write(BY_A | CLIENT_ID | DOT(0)); replay() }
  :: atomic { wrote && !sealed && seals == 0 && !accepted ->
      printf("ACT: A takes a cancel of it\n"); accepted = 1; write(BY_A | IS_CANCEL | DOT(0)); replay() }
  /* The seal cuts behind the order, or before it. What A wrote in the round before stays, or goes, likewise. */
  :: atomic { wrote && !sealed && seals < SEALS && (again & tail) == tail ->
      if :: !orderKept -> cutting = 3 :: cutting = 2; orderKept = 1 fi;
      d_step {
        tail = 0;
        FOR(k, length) WHEN(AUTHOR(log[k]) == BY_A && HAS(cutting, (log[k] & IS_CANCEL) != 0)) tail = tail | (1 << ((log[k] & IS_CANCEL) != 0)) DONE; END(k);
        cutTail();
        printf("ACT: A is sealed; its tail of %d (1 the order, 2 a cancel) is void\n", tail);
        cutting = 0; again = 0; seals++; sealed = 1
      };
      replay() }
  :: atomic { sealed -> sealed = 0; printf("ACT: A returns as a new origin\n"); replay() }

  /* A resubmits, in the order of its tail, and in one commit with the record of how far it got. */
#ifdef CANCEL_RESUBMITTED_FIRST
  :: atomic { !sealed && (tail & 1) && !(again & 1) && (again & tail & 2) == (tail & 2) ->
#else
  :: atomic { !sealed && (tail & 1) && !(again & 1) ->
#endif
      printf("ACT: A resubmits the order\n"); write(BY_A | ID_AGAIN | OLD_NAME | DOT(seals + crashed));
#ifdef RESUBMITTED_TWICE
      /* The second time under yet another dot. */
      if
      :: again = again | 1
      :: !crashed -> crashed = 1; printf("ACT: A crashes before it has recorded that, and restarts\n")
      fi;
#else
      again = again | 1;
#endif
      replay() }
#ifdef CANCEL_RESUBMITTED_FIRST
  :: atomic { !sealed && (tail & 2) && !(again & 2) ->
#else
  :: atomic { !sealed && (tail & 2) && !(again & 2) && (again & tail & 1) == (tail & 1) ->
#endif
      printf("ACT: A resubmits the cancel\n"); FIND_TARGET; write(BY_A | IS_CANCEL | target); target = 0; again = again | 2; replay() }
  /* A new cancel at A, of the order as its client knows it. */
#ifdef REQUESTS_BEFORE_TAIL
  :: atomic { !sealed && seals > 0 && cancels == 0 ->
#else
  :: atomic { !sealed && seals > 0 && cancels == 0 && (again & tail) == tail ->
#endif
      printf("ACT: A takes a cancel as a new origin\n"); cancels++; accepted = 1; FIND_TARGET; write(BY_A | IS_CANCEL | target); target = 0; replay() }

#ifndef PLAIN
  :: atomic { wrote && cancels == 0 -> printf("ACT: B takes a cancel of the first dot\n"); cancels++; accepted = 1; write(BY_B | IS_CANCEL | DOT(0)); replay() }
#ifdef WITH_ID
  :: atomic { wrote && cancels == 0 -> printf("ACT: B takes a cancel of the id\n"); cancels++; accepted = 1; write(BY_B | IS_CANCEL | ID); replay() }
  :: atomic { wrote && !retried -> printf("ACT: B takes the order again\n"); retried = 1; write(BY_B | ID | DOT_AT_B); replay() }
#endif
#endif
#ifdef REACH
  :: d_step { seals == SEALS && accepted && (again & tail) == tail && tail != 0 -> assert(false) }
#endif
  od
}
#endif
