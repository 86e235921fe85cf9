// The soak preloads this library into its nodes. It delays their disks, records how to undo each write that is not
// synced, and holds back bytes to other nodes. `SoakMachine` compiles and controls it.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

// The C library's own function. Another library may call it before `start` has run.
#define REAL(name) \
  ({ \
    static void *_Atomic found; \
    if (found == NULL) found = dlsym(RTLD_NEXT, #name); \
    (__typeof__(&name))(void *)found; \
  })

// As `SoakMachine.Word` and `SoakMachine.Stall`.
static volatile struct { uint32_t sync_milliseconds, stalled, cut_nodes, is_loaded; } idle, *control = &idle;
enum { stall_journal = 1, stall_database = 2, stall_syncs = 4 };
enum { poll_microseconds = 5000 };

static const char *data_path, *machine_path;
static uint32_t own_number;

// MARK: The disk

struct file {
  char path[PATH_MAX];
  // The path within the node's directory.
  const char *name;
  // `stall_journal`, `stall_database`, or 0 for a small file.
  uint32_t part;
};

// An undo log has a head and records, as `UnsyncedWrites` reads them. The overwritten bytes follow each record.
struct head { int64_t end, inode, file_size; };
struct record { int64_t offset, count, file_size; };
static pthread_mutex_t disk_lock = PTHREAD_MUTEX_INITIALIZER;

static int is_on_disk(int descriptor, struct file *file) {
  if (data_path == NULL) return 0;
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  ssize_t length = readlink(link, file->path, sizeof file->path - 1), prefix = strlen(data_path);
  if (length <= prefix || memcmp(file->path, data_path, prefix) != 0 || file->path[prefix] != '/') return 0;
  file->path[length] = 0;
  file->name = file->path + prefix + 1;
  int is_database = strcmp(file->name, "node.sqlite") == 0 || strcmp(file->name, "node.sqlite-wal") == 0;
  file->part = is_database ? stall_database : strncmp(file->name, "journal/", 8) == 0 ? stall_journal : 0;
  return 1;
}

static int open_undo_log(const struct file *file) {
  char path[2 * PATH_MAX];
  snprintf(path, sizeof path, "%s/undo/%s", machine_path, file->name);
  return open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

static int read_old_bytes(int descriptor, const struct file *file, struct record *record) {
  if (pread(descriptor, record + 1, record->count, record->offset) >= 0) return 1;
  // The journal is open only for writing. Closing a second descriptor of the database would drop SQLite's locks.
  if (file->part != stall_journal) return 0;
  int reader = open(file->path, O_RDONLY | O_CLOEXEC);
  int is_read = pread(reader, record + 1, record->count, record->offset) >= 0;
  REAL(close)(reader);
  return is_read;
}

// The head is written last, so a kill at any moment leaves a whole log.
static void remember(int descriptor, const struct file *file, size_t count, off_t offset) {
  struct stat status;
  ssize_t size = sizeof(struct record) + count;
  struct record *record = calloc(1, size);
  if (record == NULL || fstat(descriptor, &status) != 0) abort();
  *record = (struct record){offset, count, status.st_size};
  int log = open_undo_log(file);
  struct head head;
  // A file that was replaced or shortened counts as synced.
  int continues = pread(log, &head, sizeof head, 0) == sizeof head && head.end > 0 &&
      head.inode == (int64_t)status.st_ino && status.st_size > 0 && status.st_size >= head.file_size;
  int64_t end = continues ? head.end : (int64_t)sizeof head;
  // So does a file on a full disk, where the log cannot grow.
  int is_kept = read_old_bytes(descriptor, file, record) && REAL(pwrite)(log, record, size, end) == size;
  head = (struct head){is_kept ? end + size : 0, status.st_ino, status.st_size};
  REAL(pwrite)(log, &head, sizeof head, 0);
  REAL(close)(log);
  free(record);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
  struct file file;
  if (!is_on_disk(descriptor, &file) || file.part == 0) return REAL(pwrite)(descriptor, bytes, count, offset);
  while (control->stalled & file.part) usleep(poll_microseconds);
  pthread_mutex_lock(&disk_lock);
  remember(descriptor, &file, count, offset);
  ssize_t result = REAL(pwrite)(descriptor, bytes, count, offset);
  pthread_mutex_unlock(&disk_lock);
  return result;
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
  return pwrite(descriptor, bytes, count, offset);
}

static int sync_with(int (*real)(int), int descriptor) {
  struct file file;
  if (!is_on_disk(descriptor, &file)) return real(descriptor);
  if (control->sync_milliseconds > 0) usleep(control->sync_milliseconds * 1000);
  while (control->stalled & (file.part | stall_syncs)) usleep(poll_microseconds);
  int result = real(descriptor);
  if (result != 0 || file.part == 0) return result;
  pthread_mutex_lock(&disk_lock);
  int log = open_undo_log(&file);
  REAL(pwrite)(log, &(struct head){0}, sizeof(struct head), 0);
  REAL(close)(log);
  pthread_mutex_unlock(&disk_lock);
  return 0;
}

int fsync(int descriptor) { return sync_with(REAL(fsync), descriptor); }
int fdatasync(int descriptor) { return sync_with(REAL(fdatasync), descriptor); }

// MARK: The network

// Node N listens on 127.0.1.N, and dials from 127.0.2.N.
enum { listening_net = 0x7f000100, dialling_net = 0x7f000200, number_mask = 31 };

// What a connection has sent into a cut. It arrives when the cut ends, as after a retransmission.
static struct held {
  struct held *next;
  int descriptor, is_closed;
  uint32_t node_bit;
  char *bytes;
  size_t count, sent;
} *_Atomic all_held;
static pthread_mutex_t network_lock = PTHREAD_MUTEX_INITIALIZER;

static uint32_t node_bit(const struct sockaddr_in *address) {
  if (address->sin_family != AF_INET) return 0;
  uint32_t host = ntohl(address->sin_addr.s_addr), net = host & ~number_mask;
  return net == listening_net || net == dialling_net ? 1u << (host & number_mask) : 0;
}

int connect(int descriptor, __CONST_SOCKADDR_ARG address, socklen_t size) {
  if (own_number > 0 && node_bit(address.__sockaddr_in__)) {
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(dialling_net + own_number)};
    if (bind(descriptor, (struct sockaddr *)&own, sizeof own) != 0) return -1;
  }
  return REAL(connect)(descriptor, address, size);
}

// Returns how many bytes it has taken, or -1 if the connection is not cut.
static ssize_t hold(int descriptor, const struct iovec *parts, int count, int closes) {
  if (control->cut_nodes == 0 && all_held == NULL) return -1;
  struct sockaddr_in peer = {0};
  int former_error = errno;
  int is_file = getpeername(descriptor, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) != 0 && errno != ENOTCONN;
  errno = former_error;
  if (is_file) return -1;
  pthread_mutex_lock(&network_lock);
  struct held *held = all_held;
  while (held != NULL && held->descriptor != descriptor) held = held->next;
  if (held == NULL && (control->cut_nodes & node_bit(&peer))) {
    if ((held = malloc(sizeof *held)) == NULL) abort();
    *held = (struct held){.next = all_held, .descriptor = descriptor, .node_bit = node_bit(&peer)};
    all_held = held;
  }
  ssize_t taken = held == NULL ? -1 : 0;
  for (int part = 0; held != NULL && part < count; part++) {
    if ((held->bytes = realloc(held->bytes, held->count + parts[part].iov_len + 1)) == NULL) abort();
    memcpy(held->bytes + held->count, parts[part].iov_base, parts[part].iov_len);
    held->count += parts[part].iov_len;
    taken += parts[part].iov_len;
  }
  if (held != NULL) held->is_closed = closes;
  pthread_mutex_unlock(&network_lock);
  return taken;
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
  ssize_t taken = hold(descriptor, &(struct iovec){(void *)bytes, count}, 1, 0);
  return taken >= 0 ? taken : REAL(write)(descriptor, bytes, count);
}

ssize_t writev(int descriptor, const struct iovec *parts, int count) {
  ssize_t taken = hold(descriptor, parts, count, 0);
  return taken >= 0 ? taken : REAL(writev)(descriptor, parts, count);
}

int close(int descriptor) { return hold(descriptor, NULL, 0, 1) >= 0 ? 0 : REAL(close)(descriptor); }

// Returns whether nothing is left to deliver.
static int deliver(struct held *held) {
  if (control->cut_nodes & held->node_bit) return 0;
  while (held->sent < held->count) {
    ssize_t sent =
        send(held->descriptor, held->bytes + held->sent, held->count - held->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0) return errno != EAGAIN;
    held->sent += sent;
  }
  return 1;
}

static void *deliver_forever(void *unused) {
  for (;; usleep(4 * poll_microseconds)) {
    pthread_mutex_lock(&network_lock);
    struct held *rest = NULL;
    for (struct held *held = all_held, *next; held != NULL; held = next) {
      next = held->next;
      if (deliver(held)) {
        if (held->is_closed) REAL(close)(held->descriptor);
        free(held->bytes);
        free(held);
      } else {
        held->next = rest;
        rest = held;
      }
    }
    all_held = rest;
    pthread_mutex_unlock(&network_lock);
  }
  return unused;
}

// MARK: The start

__attribute__((constructor)) static void start(void) {
  machine_path = getenv("SOAK_MACHINE");
  own_number = atoi(getenv("SOAK_NUMBER"));
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/control", machine_path);
  int descriptor = open(path, O_RDWR | O_CLOEXEC);
  control = mmap(NULL, sizeof idle, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
  if (control == MAP_FAILED) abort();
  REAL(close)(descriptor);
  data_path = getenv("SOAK_DATA");
  // The thread must not take the node's signals.
  sigset_t all, former;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &former);
  if (pthread_create(&(pthread_t){0}, NULL, deliver_forever, NULL) != 0) abort();
  pthread_sigmask(SIG_SETMASK, &former, NULL);
  control->is_loaded = 1;
}
