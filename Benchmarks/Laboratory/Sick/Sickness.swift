import ArgumentParser
import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient
import Server

/// A fault of one node, or of one member of a peer.
enum Sickness: String, CaseIterable, ExpressibleByArgument, Sendable {
  case term
  case kill
  case stop
  case cutIn = "cut-in"
  case cutOut = "cut-out"
  case stutter
  case slowDisk = "slow-disk"
  /// Busy threads slow all nodes alike.
  case overload

  static let stutterMilliseconds = 300
  static let syncMilliseconds: UInt64 = 200

  /// The goal for the longest gap in final answers.
  var gapGoal: Goal {
    switch self {
    case .term: .termGap
    case .kill: .killGap
    case .stop, .cutIn, .cutOut, .stutter, .slowDisk, .overload: .gap
    }
  }

  /// Why etcd is not measured with it; nil if it is.
  var obstacleForEtcd: String? {
    switch self {
    case .term, .kill, .stop, .stutter: nil
    case .cutIn, .cutOut: "etcd cannot be told to lose messages"
    case .slowDisk: "etcd cannot be told to sync slowly"
    case .overload: "an overload has no single victim"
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
    case .overload:
      let loops = BusyLoops(2 * ProcessInfo.processInfo.activeProcessorCount)
      defer { loops.stop() }
      try await Task.sleep(until: start + .seconds(seconds))
    case .cutIn, .cutOut, .slowDisk: break
    }
    try await Task.sleep(until: start + .seconds(seconds))
  }
}

extension BenchCluster {
  /// Gives a node a fault, and returns after that many seconds. The fault lasts until `heal`, except for a stutter and
  /// an overload.
  func inflict(_ fault: Sickness, on victim: String, seconds: Int = 0) async throws {
    try await inject(fault, victim, isOn: true)
    try await fault.last(seconds: seconds) { nodes.signal(victim, $0) }
  }

  /// Ends a fault. It does not wait until the node writes again.
  func heal(_ fault: Sickness, of victim: String) async throws {
    switch fault {
    case .term, .kill:
      try await waitForEnd(of: victim)
      try await nodes.restart(victim)
    case .stop, .stutter: nodes.signal(victim, SIGCONT)
    case .cutIn, .cutOut, .slowDisk: try await inject(fault, victim, isOn: false)
    case .overload: break
    }
  }

  /// Begins or ends a fault that the nodes inflict on themselves.
  private func inject(_ fault: Sickness, _ victim: String, isOn: Bool) async throws {
    let others = names.filter { $0 != victim }
    switch fault {
    case .cutIn: try await cut(victim, from: isOn ? others : [])
    case .cutOut: for name in others { try await cut(name, from: isOn ? [victim] : []) }
    case .slowDisk:
      _ = try await ask(victim) { try await $0.slowSyncs(milliseconds: isOn ? Sickness.syncMilliseconds : 0) }
    case .term, .kill, .stop, .stutter, .overload: break
    }
  }

  private func cut(_ name: String, from senders: [String]) async throws {
    let cuts = try senders.map {
      CutLink(node: try KeyFile.load(nodes.directory.node($0).keyPath).publicKey.nodeID, direction: .inbound)
    }
    _ = try await ask(name) { try await $0.inject(.links(cuts)) }
  }
}
