#ifndef RIALTO_PROFILED_CALL_H
#define RIALTO_PROFILED_CALL_H

/// The scopes in which a profiler counts: functions that only call `work(context)`, under names that no optimiser
/// changes, inlines or goes around.

#ifdef __cplusplus
extern "C" {
#endif

void rialto_bench_engine_apply(void (*_Nonnull work)(void *_Nonnull), void *_Nonnull context);
void rialto_bench_engine_levels(void (*_Nonnull work)(void *_Nonnull), void *_Nonnull context);

/// Callgrind slows a program down outside of those scopes too, unless it is paused.
void rialto_bench_pause_profiler(void);
void rialto_bench_resume_profiler(void);

#ifdef __cplusplus
}
#endif

#endif
