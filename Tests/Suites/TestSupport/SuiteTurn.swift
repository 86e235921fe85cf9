import Foundation
import Testing

extension SuiteTrait where Self == SuiteTurn {
  /// The suite runs beside a few others.
  public static var takesTurns: Self { SuiteTurn(places: 1, in: .shared) }

  /// For a suite that floods its nodes, and would starve the nodes of other suites.
  public static var runsAlone: Self { SuiteTurn(places: SuiteQueue.shared.capacity, in: .shared) }
}

/// Makes a suite wait for its turn, and then runs its tests one after the other. Without it, Swift Testing starts all
/// tests at once, and hundreds of nodes miss their deadlines. The wait counts neither as a test's time nor against its
/// time limit.
public struct SuiteTurn: SuiteTrait, TestScoping {
  private let places: Int
  private let queue: SuiteQueue

  package init(places: Int, in queue: SuiteQueue) {
    self.places = places
    self.queue = queue
  }

  public func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  ) async throws {
    // The nodes of several suites share this process, and a user's soft limit is often only 1,024 files.
    let files = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    var limit = rlimit()
    if getrlimit(files, &limit) == 0 { setrlimit(files, [rlimit(rlim_cur: limit.rlim_max, rlim_max: limit.rlim_max)]) }

    await queue.take(places)
    try await attempt {
      try await withTaskExecutorPreference(BlockingExecutor.shared) {
        try await ParallelizationTrait.serialized.provideScope(for: test, testCase: testCase, performing: function)
      }
    } finally: {
      // A benchmark that ran in this process has left its handlers, and Ctrl-C would no longer end the tests.
      for number in [SIGINT, SIGTERM] { signal(number, SIG_DFL) }
      await queue.release(places)
    }
  }
}

/// A counting semaphore. It admits the first waiter that fits, so no core idles while a suite waits for all slots.
package actor SuiteQueue {
  /// Suites with nodes mostly wait, so two share a core. All share one disk, which more cores do not make faster.
  static let shared = SuiteQueue(capacity: min(2 * ProcessInfo.processInfo.activeProcessorCount, 8))

  nonisolated let capacity: Int
  private var taken = 0
  private var waiting: [(places: Int, continuation: CheckedContinuation<Void, Never>)] = []

  package init(capacity: Int) { self.capacity = capacity }

  package var waitingCount: Int { waiting.count }

  func take(_ places: Int) async {
    await withCheckedContinuation { continuation in
      waiting.append((places, continuation))
      admit()
    }
  }

  func release(_ places: Int) {
    taken -= places
    admit()
  }

  private func admit() {
    while let index = waiting.firstIndex(where: { taken + $0.places <= capacity }) {
      taken += waiting[index].places
      waiting.remove(at: index).continuation.resume()
    }
  }
}

/// Runs tasks outside Swift's pool, which has only one thread for each core. A simulation keeps its thread for minutes,
/// and the clients of other tests need the pool meanwhile.
private final class BlockingExecutor: TaskExecutor {
  static let shared = BlockingExecutor()

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    // A serial queue gets a thread even if all cores are busy.
    DispatchQueue(label: "test").async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
  }
}
