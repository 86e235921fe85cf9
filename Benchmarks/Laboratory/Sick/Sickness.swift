import ArgumentParser
import Glibc

/// A fault of the third node in `bench sick`.
enum Sickness: String, CaseIterable, ExpressibleByArgument, Sendable {
  case term
  case kill
  case stop
  case cutIn = "cut-in"
  case cutOut = "cut-out"
  case stutter
  case slowDisk = "slow-disk"

  static let stutterMilliseconds = 300
  static let syncMilliseconds: UInt64 = 200

  /// The goal for the longest gap in final answers.
  var gapMillisecondsMax: UInt64 {
    switch self {
    case .term: 40
    case .kill: 60
    case .stop, .cutIn, .cutOut, .stutter, .slowDisk: 120
    }
  }

  /// Why etcd is not measured with it; nil if it is.
  var obstacleForEtcd: String? {
    switch self {
    case .term, .kill, .stop, .stutter: nil
    case .cutIn, .cutOut: "etcd cannot be told to lose messages"
    case .slowDisk: "etcd cannot be told to sync slowly"
    }
  }

  /// Sends the signals of this fault, if it has any, and returns after that many seconds.
  func last(seconds: Int, signal: (Int32) -> Void) async throws {
    let start = ContinuousClock.now
    switch self {
    case .term: signal(SIGTERM)
    case .kill: signal(SIGKILL)
    case .stop: signal(SIGSTOP)
    case .stutter:
      for second in 0..<seconds {
        try await Task.sleep(until: start + .seconds(second))
        signal(SIGSTOP)
        defer { signal(SIGCONT) }
        try await Task.sleep(for: .milliseconds(Self.stutterMilliseconds))
      }
    case .cutIn, .cutOut, .slowDisk: break
    }
    try await Task.sleep(until: start + .seconds(seconds))
  }
}
