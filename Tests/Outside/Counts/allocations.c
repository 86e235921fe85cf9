// A library for LD_PRELOAD that counts a process's allocations by their call stacks. The counts are in the file
// $ALLOCATIONS_FOLDER/PID, which allocations.py reads while the process runs.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

// allocations.py has the same layout.
enum { FRAMES = 22, STACKS = 1 << 17, PROBES_MAX = 64 };

struct stack {
  _Atomic uint64_t hash;
  _Atomic uint64_t count;
  uintptr_t frames[FRAMES];
};

// The first one counts the stacks that find no room.
static struct stack *stacks;

__attribute__((constructor)) static void open_counts(void) {
  char path[4096];
  snprintf(path, sizeof path, "%s/%d", getenv("ALLOCATIONS_FOLDER"), getpid());
  int file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  size_t size = STACKS * sizeof *stacks;
  if (file < 0 || ftruncate(file, size) != 0) abort();
  void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) abort();
  close(file);
  stacks = memory;
}

// Whether an address above the caller's frame is on this thread's stack. Code without frame pointers leaves any number
// in their place, so each further page is tried by a call that cannot crash.
static int is_on_stack(uintptr_t address, uintptr_t frame) {
  static __thread uintptr_t readable __attribute__((tls_model("initial-exec")));
  if (address <= frame || address - frame > 1 << 17 || address % sizeof(uintptr_t) != 0) return 0;
  if (readable < frame) readable = frame;
  while (readable < address + 2 * sizeof(uintptr_t)) {
    char byte;
    struct iovec to = {&byte, 1}, from = {(void *)(readable + 1), 1};
    int kept = errno;
    if (process_vm_readv(getpid(), &to, 1, &from, 1, 0) != 1) return errno = kept, 0;
    readable = (readable + 1) | 4095;
  }
  return 1;
}

static void count(uintptr_t *frame) {
  if (!stacks) return;
  uintptr_t frames[FRAMES] = {0};
  uint64_t hash = 0;
  for (int depth = 0; depth < FRAMES; depth++) {
    frames[depth] = frame[1];
    hash = (hash ^ hash >> 29 ^ frame[1]) * 0x9e3779b97f4a7c15;
    if (!is_on_stack(frame[0], (uintptr_t)frame)) break;
    frame = (uintptr_t *)frame[0];
  }
  for (int probe = 0; probe < PROBES_MAX; probe++) {
    struct stack *stack = &stacks[1 + ((hash >> 32) + probe) % (STACKS - 1)];
    uint64_t found = 0;
    if (atomic_compare_exchange_strong(&stack->hash, &found, hash)) memcpy(stack->frames, frames, sizeof frames);
    else if (found != hash) continue;
    stack->count++;
    return;
  }
  stacks[0].count++;
}

extern void *__libc_malloc(size_t size);
extern void *__libc_calloc(size_t number, size_t size);
extern void *__libc_realloc(void *old, size_t size);
extern void *__libc_memalign(size_t alignment, size_t size);

#define COUNTED(call) (count(__builtin_frame_address(0)), call)

void *malloc(size_t size) { return COUNTED(__libc_malloc(size)); }
void *calloc(size_t number, size_t size) { return COUNTED(__libc_calloc(number, size)); }
void *realloc(void *old, size_t size) { return COUNTED(__libc_realloc(old, size)); }
void *memalign(size_t alignment, size_t size) { return COUNTED(__libc_memalign(alignment, size)); }
void *aligned_alloc(size_t alignment, size_t size) { return COUNTED(__libc_memalign(alignment, size)); }

int posix_memalign(void **block, size_t alignment, size_t size) {
  *block = COUNTED(__libc_memalign(alignment, size));
  return *block ? 0 : ENOMEM;
}
