#include "profiled_call.h"

// Without valgrind's header the counts are the same, but take longer.
#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION
#define CALLGRIND_STOP_INSTRUMENTATION
#endif

void rialto_bench_pause_profiler(void) { CALLGRIND_STOP_INSTRUMENTATION; }
void rialto_bench_resume_profiler(void) { CALLGRIND_START_INSTRUMENTATION; }

// The empty statement after the call keeps it from becoming a jump, after which the function would count as left.

void rialto_bench_engine_apply(void (*work)(void *), void *context) {
  work(context);
  __asm__ volatile("" : : "r"(0));
}

void rialto_bench_engine_levels(void (*work)(void *), void *context) {
  work(context);
  __asm__ volatile("" : : "r"(1));
}
