import Primitives
import Workloads

/// The goals of all benchmarks. Each is a limit that a figure should not exceed.
package enum Goal: CaseIterable, Sendable {
  case steadyMedian, steadyTail, historyLag, drops, singleMedian, singleTail, commit
  case httpDelay, followers, fixRate, fixLatency
  case noticed, known, termGap, killGap, gap, longGaps, sickMedian, joined, acceptedDuringJoin, leaseDelay
  case deadJoinerPause
  case roundsOf25, roundsOf100, roundsOfMore, copies, wireBytes, loss, realMedian, realSlowest
  case diffExchanges, diffBytes, diffTime, verdictTime, silentVerdictTime
  case levelling

  private enum Limit {
    case fixed(UInt64)
    /// Relative to another figure of the same run.
    case percent(UInt64)
  }

  /// The name is the one in `--json`. Each `*` in it stands for a detail, such as a peer or a fault.
  private var row: (name: String, limit: Limit) {
    switch self {
    // Speed beside other systems
    case .steadyMedian: ("final_us_p50, ahead of *", .percent(100))
    case .steadyTail: ("final_us_p99, within 1.5 times *", .percent(150))
    case .historyLag: ("audit_lag_ms_max", .fixed(Workload.HistoryLag.millisecondsMax))
    case .drops: ("writers_dropped", .fixed(0))
    case .singleMedian: ("final_p50_us, *'s", .percent(100))
    case .singleTail: ("final_p99_us, *'s", .percent(100))
    case .commit: ("author_commit_p50_us", .percent(120))

    // The gateway
    case .httpDelay: ("µs more than the native protocol (p50)", .fixed(300))
    case .followers: ("cost of followers, per mille", .fixed(100))
    case .fixRate: ("FIX: time an order at the full rate, % of HTTP's", .fixed(100))
    case .fixLatency: ("FIX: one order at a time (p50), % of HTTP's", .fixed(100))

    // Members that fail or join
    case .noticed: ("noticed_ms_median", .fixed(1_500))
    case .known: ("known_ms_median", .fixed(2_000))
    case .termGap: ("term, gap_ms", .fixed(40))
    case .killGap: ("kill, gap_ms", .fixed(60))
    case .gap: ("*, gap_ms", .fixed(120))
    case .longGaps: ("*, long_gaps", .fixed(1))
    case .sickMedian: ("*, p50_percent", .fixed(150))
    case .joined: ("joined_ms_median", .fixed(1_000))
    case .acceptedDuringJoin: ("accepted_ms_max", .fixed(100))
    case .leaseDelay: ("lease, delay_ms", .fixed(2_000))
    case .deadJoinerPause: ("decided, pause_ms", .fixed(1_000))

    // Gossip
    case .roundsOf25: ("rounds until all 25 have 99 % of entries", .fixed(5))
    case .roundsOf100: ("rounds until all * have 99 % of entries", .fixed(7))
    case .roundsOfMore: ("rounds until all * have 99 % of entries", .fixed(9))
    case .copies: ("copies of a payload that a node gets, in hundredths", .fixed(120))
    case .wireBytes: ("bytes on the wire, % of one copy for each node", .fixed(130))
    case .loss: ("µs for 99 % of entries with * % of frames lost (twice the time without loss)", .percent(200))
    case .realMedian: ("µs until 25 processes have the median entry", .fixed(10_000))
    case .realSlowest: ("µs until 25 processes have the slowest entry", .fixed(30_000))

    // Finding a difference
    case .diffExchanges: ("exchanges", .fixed(40))
    case .diffBytes: ("bytes", .fixed(65_536))
    case .diffTime: ("milliseconds", .fixed(200))
    case .verdictTime: ("diff_ms_max if all nodes answer", .fixed(1_000))
    case .silentVerdictTime: ("diff_ms_max if a node does not answer", .fixed(3_000))

    // The soak test
    case .levelling: ("*, % more at the end", .fixed(10))
    }
  }

  /// - Parameter base: the figure that a relative limit refers to.
  package func limit(beside base: UInt64 = 0) -> UInt64 {
    switch row.limit {
    case .fixed(let limit): limit
    // A tie is not ahead.
    case .percent(let percent): (self == .steadyMedian ? max(1, base) - 1 : base) * percent / 100
    }
  }

  /// The verdict on a figure; none if the figure was not measured.
  package func judge(_ value: UInt64?, _ details: String..., beside base: UInt64 = 0) -> [Verdict] {
    let name = details.reduce(row.name) { $0.replacing("*", with: $1, maxReplacements: 1) }
    return value.map { [Verdict(name: name, limit: limit(beside: base), value: $0)] } ?? []
  }

  /// A measured figure together with the limit of its goal.
  package struct Verdict: Hashable, Sendable {
    package let name: String
    package let limit: UInt64
    package let value: UInt64

    package var isMet: Bool { value <= limit }
    package var text: String { "\(name) \(value.grouped), goal \(limit.grouped): \(isMet ? "met" : "MISSED")" }
  }
}
