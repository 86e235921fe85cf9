// Runs shared libraries that have the interface of flash1-dev/matching-engine-benchmark over that benchmark's
// workloads, in turns, and prints what each gets done in a second of its thread's time: the median of all rounds.
//
// In turns, because a machine that others use is fast at one time and slow at another; by the thread's time, because it
// is taken away now and then. Messages are handed over in runs to an engine that takes runs, else one by one, as that
// benchmark's harness does. An engine without a queue of its own reports into a boost::lockfree::spsc_queue, again as
// there, and in a second run ("+queue") into that of the first engine that brings one: how much of a difference is the
// queue's.
//
//   engines ROUNDS WORKLOAD,WORKLOAD… ENGINE.so…
#include <dlfcn.h>
#include <pthread.h>
#include <time.h>

#include <algorithm>
#include <atomic>
#include <boost/lockfree/spsc_queue.hpp>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace {

struct Report {
  unsigned char bytes[64];
};

struct Transport {
  void *(*create)(uint32_t capacity);
  int (*push)(void *queue, const Report *report);
  uint32_t (*drain)(void *queue, Report *out, uint32_t max);
  void (*flush)(void *queue);
  void (*destroy)(void *queue);
};

// A message of a run. An engine that takes messages one by one gets the part that starts at its id.
struct Message {
  uint8_t type;
  uint8_t reserved1[7];
  uint64_t id;
  uint64_t sequence;
  int64_t ticks;
  uint32_t quantity;
  uint8_t side;
  uint8_t immediate;
  uint8_t reserved2[2];
};

// As it lies in a workload file.
struct Record {
  uint8_t type;
  uint8_t side;
  uint8_t immediate;
  uint8_t reserved;
  uint32_t quantity;
  uint64_t sequence;
  uint64_t id;
  int64_t ticks;
  int64_t reserved2;
};
static_assert(sizeof(Message) == 40 && sizeof(Record) == 40 && sizeof(Report) == 64);

using Queue = boost::lockfree::spsc_queue<Report>;
const Transport usual = {
    [](uint32_t capacity) -> void * { return new Queue(capacity); },
    [](void *queue, const Report *report) { return static_cast<Queue *>(queue)->push(*report) ? 1 : 0; },
    [](void *queue, Report *out, uint32_t max) {
      return static_cast<uint32_t>(static_cast<Queue *>(queue)->pop(out, max));
    },
    [](void *) {},
    [](void *queue) { delete static_cast<Queue *>(queue); },
};

struct Engine {
  std::string name;
  const Transport *transport = &usual;
  void (*init)(uint64_t, const Transport *, void *) = nullptr;
  void (*shutdown)() = nullptr;
  void (*handlers[3])(const uint64_t *) = {};
  void (*batch)(const Message *, uint32_t) = nullptr;
  void (*flush)() = nullptr;
  std::vector<double> rates;
};

[[noreturn]] void fail(const std::string &reason) {
  fprintf(stderr, "engines: %s\n", reason.c_str());
  exit(2);
}

template <class Function>
void find(void *library, const std::string &path, const char *name, Function &function) {
  function = reinterpret_cast<Function>(dlsym(library, name));
  if (!function) fail(path + " has no " + name);
}

Engine load(const std::string &path) {
  void *library = dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL);
  if (!library) fail(dlerror());
  Engine engine;
  engine.name = path.substr(path.rfind('/') + 1);
  engine.name = engine.name.substr(0, engine.name.find(".so"));
  find(library, path, "engine_init", engine.init);
  find(library, path, "engine_shutdown", engine.shutdown);
  find(library, path, "engine_on_new_order", engine.handlers[0]);
  find(library, path, "engine_on_cancel", engine.handlers[1]);
  find(library, path, "engine_on_modify", engine.handlers[2]);
  find(library, path, "engine_flush", engine.flush);
  engine.batch = reinterpret_cast<decltype(engine.batch)>(dlsym(library, "engine_on_batch"));
  using Getter = const Transport *(*)();
  if (auto own = reinterpret_cast<Getter>(dlsym(library, "engine_get_transport"))) engine.transport = own();
  return engine;
}

void pin(unsigned processor) {
  if (std::thread::hardware_concurrency() < 2) return;
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET(processor, &set);
  pthread_setaffinity_np(pthread_self(), sizeof set, &set);
}

double threadSeconds() {
  timespec time;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

std::vector<Record> read(const std::string &path) {
  std::ifstream file(path, std::ios::binary);
  char header[16];
  uint32_t count = 0;
  if (!file.read(header, sizeof header)) fail(path + " is no workload");
  memcpy(&count, header + 12, sizeof count);
  std::vector<Record> records(count);
  if (!file.read(reinterpret_cast<char *>(records.data()), static_cast<std::streamsize>(count * sizeof(Record)))) {
    fail(path + " ends too early");
  }
  for (const Record &record : records) {
    if (record.type > 2) fail(path + " has messages of an unknown type");
  }
  return records;
}

// The harness ends a run wherever it asks for the state of the book: at 64 of two million messages.
constexpr size_t runLength = 1 << 15;

// Millions of messages a second of the matching thread's time.
double run(const Engine &engine, const std::vector<Message> &messages) {
  void *queue = engine.transport->create(1 << 20);
  std::atomic<bool> isRunning{true};
  std::thread reader([&] {
    pin(1);
    Report reports[256];
    while (isRunning.load(std::memory_order_acquire)) {
      if (engine.transport->drain(queue, reports, 256) == 0) {
#if defined(__x86_64__)
        __builtin_ia32_pause();
#endif
      }
    }
    while (engine.transport->drain(queue, reports, 256) > 0) {}
  });
  pin(0);
  engine.init(1, engine.transport, queue);
  double start = threadSeconds();
  if (engine.batch) {
    for (size_t index = 0; index < messages.size(); index += runLength) {
      engine.batch(&messages[index], static_cast<uint32_t>(std::min(runLength, messages.size() - index)));
    }
  } else {
    for (const Message &message : messages) engine.handlers[message.type](&message.id);
  }
  engine.flush();
  engine.transport->flush(queue);
  double seconds = threadSeconds() - start;
  isRunning.store(false, std::memory_order_release);
  reader.join();
  engine.shutdown();
  engine.transport->destroy(queue);
  return static_cast<double>(messages.size()) / seconds / 1e6;
}

}  // namespace

int main(int count, char **arguments) {
  if (count < 4 || atoi(arguments[1]) < 1) fail("usage: engines ROUNDS WORKLOAD,WORKLOAD… ENGINE.so…");
  int rounds = atoi(arguments[1]);
  std::vector<Engine> engines;
  for (int index = 3; index < count; index++) engines.push_back(load(arguments[index]));
  auto brings = [](const Engine &engine) { return engine.transport != &usual; };
  auto first = std::find_if(engines.begin(), engines.end(), brings);
  if (first != engines.end()) {
    const Transport *theirs = first->transport;
    for (size_t index = 0, loaded = engines.size(); index < loaded; index++) {
      if (brings(engines[index])) continue;
      Engine other = engines[index];
      other.name += "+queue";
      other.transport = theirs;
      engines.push_back(other);
    }
  }
  std::stringstream paths(arguments[2]);
  for (std::string path; std::getline(paths, path, ',');) {
    std::vector<Record> records = read(path);
    std::vector<Message> messages;
    for (const Record &record : records) {
      messages.push_back(
          {record.type, {}, record.id, record.sequence, record.ticks, record.quantity, record.side,
           static_cast<uint8_t>(record.type == 0 ? record.immediate : 0), {}});
    }
    for (Engine &engine : engines) engine.rates.clear();
    for (int round = 0; round < rounds; round++) {
      for (Engine &engine : engines) engine.rates.push_back(run(engine, messages));
    }
    printf(
        "%s: million messages a second of thread time, median of %d (best)\n", path.substr(path.rfind('/') + 1).c_str(),
        rounds);
    for (Engine &engine : engines) {
      std::sort(engine.rates.begin(), engine.rates.end());
      printf(
          "  %-32s %6.2f  (%.2f)\n", engine.name.c_str(), engine.rates[engine.rates.size() / 2], engine.rates.back());
    }
    fflush(stdout);
  }
}
