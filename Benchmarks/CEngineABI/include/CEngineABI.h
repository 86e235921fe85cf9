#ifndef RIALTO_CENGINEABI_H
#define RIALTO_CENGINEABI_H

// The binary interface of the public benchmark flash1-dev/matching-engine-benchmark: its harness loads an engine as a
// shared library and calls the functions named engine_*. Layouts and names are that benchmark's; see its api/ folder.

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#if defined(__SSE2__)
#include <emmintrin.h>
#endif

// A harness that breaks its contract is told so, in release builds too; there is nothing to return an error through.
_Noreturn static inline void abi_refuse(const char *_Nonnull reason) {
  fprintf(stderr, "RialtoEngine: %s\n", reason);
  abort();
}

typedef struct {
  uint64_t order_id;
  uint64_t sequence_number;
  int64_t price_ticks;
  uint32_t quantity;
  uint8_t side;  // 0 buy, 1 sell
  uint8_t ioc;
  uint8_t reserved[2];
} abi_new_order;

typedef struct {
  uint64_t order_id;
  uint64_t sequence_number;
} abi_cancel;

typedef struct {
  uint64_t order_id;
  uint64_t sequence_number;
  int64_t price_ticks;
  uint32_t quantity;
  uint8_t side;
  uint8_t reserved[3];
} abi_modify;

// One message of a batch: 0 new order, 1 cancel, 2 modify.
typedef struct {
  uint8_t type;
  uint8_t reserved[7];
  union {
    abi_new_order order;
    abi_cancel cancel;
    abi_modify modify;
  };
} abi_message;

// 0 order taken, 1 trade, 2 cancelled, 3 modified, 4 cancel refused, 5 modify refused.
typedef struct {
  uint8_t type;
  uint8_t side;
  uint8_t reserved[6];
  uint64_t sequence_number;
  uint64_t order_id;
  int64_t price_ticks;
  uint32_t quantity;
  uint32_t reserved2;
  uint64_t maker_order_id;
  uint64_t taker_order_id;
  uint64_t reserved3;
} abi_report;

_Static_assert(sizeof(abi_message) == 40, "a message has 40 bytes");
_Static_assert(sizeof(abi_report) == 64, "a report has 64 bytes");

typedef struct {
  void *_Nullable (*_Nonnull create)(uint32_t capacity);
  int (*_Nonnull push)(void *_Nonnull handle, const abi_report *_Nonnull report);
  uint32_t (*_Nonnull drain)(void *_Nonnull handle, abi_report *_Nonnull out, uint32_t max);
  void (*_Nonnull flush)(void *_Nonnull handle);
  void (*_Nonnull destroy)(void *_Nonnull handle);
} abi_transport;

// The queue of reports between the matching thread and the thread that drains it: a ring with one writer and one
// reader. The writer fills places and publishes them in runs. A run is begun only when all its places are free, so that
// a report costs no question but whether its run is full.
typedef struct {
  // The writer's, and nobody else reads these lines: next place to fill, and reports before its run.
  abi_report *_Nonnull next;
  uint64_t turned;
  abi_report *_Nonnull reports;
  uint64_t places;
  uint64_t known_drained;
  uint8_t line1[88];
  // Counters that the two sides share: how many reports were published, and how many drained.
  uint64_t published;
  uint8_t line2[120];
  uint64_t drained;
  uint8_t line3[120];
  // The reader's, with its own copy of where the places are.
  abi_report *_Nonnull reader_reports;
  uint64_t reader_mask;
  uint64_t reader_drained;
  uint64_t known_published;
  uint8_t line4[96];
} abi_ring;

// Reports of a run: those that are published at once, unless somebody asks for less. Runs start at multiples of their
// size in memory.
#define ABI_RING_RUN 256
// How far ahead places are asked for.
#define ABI_RING_AHEAD 16

// Publishes a full run and begins the next one, as soon as the reader has left its places.
void abi_ring_turn(abi_ring *_Nonnull ring);

static inline void abi_ring_advance(abi_ring *_Nonnull ring, abi_report *_Nonnull place) {
  ring->next = place + 1;
  if (((uintptr_t)(place + 1) & (ABI_RING_RUN * sizeof(abi_report) - 1)) == 0) abi_ring_turn(ring);
}

// Writes a whole report, past the caches where the processor can: the reader is another core, and what is written once
// and not read again would push the book out of the writer's own cache.
static inline void abi_ring_put(
    abi_ring *_Nonnull ring, uint64_t type_and_side, uint64_t sequence_number, uint64_t order_id, int64_t price_ticks,
    uint32_t quantity, uint64_t maker_order_id, uint64_t taker_order_id) {
  abi_report *place = ring->next;
#if defined(__SSE2__)
  __m128i *line = (__m128i *)place;
  _mm_stream_si128(line, _mm_set_epi64x((int64_t)sequence_number, (int64_t)type_and_side));
  _mm_stream_si128(line + 1, _mm_set_epi64x(price_ticks, (int64_t)order_id));
  _mm_stream_si128(line + 2, _mm_set_epi64x((int64_t)maker_order_id, (int64_t)quantity));
  _mm_stream_si128(line + 3, _mm_set_epi64x(0, (int64_t)taker_order_id));
#else
  // The place was the reader's last: it is asked for, to be written, before it is filled.
  __builtin_prefetch(place + ABI_RING_AHEAD, 1);
  place->type = (uint8_t)type_and_side;
  place->side = (uint8_t)(type_and_side >> 8);
  place->sequence_number = sequence_number;
  place->order_id = order_id;
  place->price_ticks = price_ticks;
  place->quantity = quantity;
  place->maker_order_id = maker_order_id;
  place->taker_order_id = taker_order_id;
#endif
  abi_ring_advance(ring, place);
}

abi_ring *_Nullable abi_ring_create(uint32_t capacity);

// The ring as the harness sees it: an abi_transport.
const void *_Nonnull abi_transport_of_ring(void);

// The shared library's exports, which the harness finds by name. Written in Swift, in EngineABI.
void engine_init(uint64_t seed, const void *_Nullable transport, void *_Nullable sink);
void engine_shutdown(void);
const void *_Nonnull engine_get_transport(void);
void engine_on_new_order(const abi_new_order *_Nonnull order);
void engine_on_cancel(const abi_cancel *_Nonnull cancel);
void engine_on_modify(const abi_modify *_Nonnull modify);
void engine_on_batch(const abi_message *_Nonnull messages, uint32_t count);
void engine_flush(void);
int64_t engine_query_best_bid(void);
int64_t engine_query_best_ask(void);
uint64_t engine_query_depth_at(int64_t price, uint8_t side);

#endif
