import Membership
import OrderBook
import Primitives
import Simulator

/// The command-line description of a run: a seed, the name of a profile, and overrides of the settings that the seed
/// generates.
///
/// A recipe determines the whole run, and the command that replays it.
package struct SimulationRecipe: Hashable, Sendable {
  /// Partitions are sets of nodes in one word.
  package static let nodesAllowed = 2...63
  package static let secondsAllowed: ClosedRange<UInt64> = 1...86_400
  package static let secondsDefault: UInt64 = 20
  package static let commandsAllowed = 1...1_000_000_000
  /// Even seeds with funds take these in turn.
  private static let smallBudgets = [1, 2, 3, 5, 8]
  /// Every seventh of those seeds takes one of these instead. Under them, a turn in a queue has several steps.
  private static let budgetsWithLongTurns = [20, 30]
  /// With funds, the clients of these profiles replace orders.
  private static let replacingProfiles: [SimulationProfile.Name] = [.swarm, .upgrade, .protection, .renames]

  package var seed: UInt64
  package var name: SimulationProfile.Name
  /// Nil lets the seed choose.
  var nodes: Int?
  package var seconds: UInt64
  package var hasFunds = false
  /// Nil gives every third seed of `swarm` with funds a hostile customer.
  package var isHostile: Bool?
  /// Settings with another value than the seed draws.
  package var overrides: [ProfileSetting: UInt64] = [:]
  /// Indices of the fault plan that are left out.
  package var without: Set<Int> = []
  package var commandsMax: Int?

  package init(
    seed: UInt64, name: SimulationProfile.Name = .swarm, nodes: Int? = nil, seconds: UInt64 = secondsDefault
  ) {
    self.seed = seed
    self.name = name
    self.nodes = nodes
    self.seconds = seconds
  }

  package var profile: SimulationProfile {
    var profile = SimulationProfile.draw(seed: seed, name: name, nodes: nodes, seconds: seconds)
    if hasFunds { profile.hasFunds = true }
    if profile.hasFunds, seed % 2 == 0 {
      profile.stepsMax = Self.smallBudgets[Int(seed / 2 % UInt64(Self.smallBudgets.count))]
      if seed % 14 == 0 { profile.stepsMax = Self.budgetsWithLongTurns[Int(seed / 14 % 2)] }
    }
    profile.hasReplacements = profile.hasFunds && Self.replacingProfiles.contains(name)
    profile.hasRetention = profile.hasFunds
    for setting in ProfileSetting.allCases {
      if let value = overrides[setting] { profile[setting] = value }
    }
    profile.isHostile = hasFunds && isHostile ?? (name == .swarm && seed % 3 == 0)
    if profile.isHostile { profile.tentativeEntriesMax = HostileCustomer.tentativeEntriesMax }
    profile.without = without
    profile.commandsMax = commandsMax
    return profile
  }

  /// Why a run cannot be made of it; nil if it can.
  package var complaint: String? {
    let profile = profile
    if profile.latencyMin > profile.latencyMax {
      return "latency-min (\(profile.latencyMin) µs) is above latency-max (\(profile.latencyMax) µs)"
    }
    if profile.syncMin > profile.syncMax {
      return "sync-min (\(profile.syncMin) µs) is above sync-max (\(profile.syncMax) µs)"
    }
    if profile.rules != .first, profile.rules < .minimum {
      return "rules must be \(Rules.first), or \(Rules.minimum) to \(Rules.newest)"
    }
    if let unknown = without.subtracting(profile.faults.indices).min() {
      let count = profile.faults.count
      let known = count == 0 ? "has no fault" : "has \(count.counted("fault")), 0 to \(count - 1)"
      return "the plan of seed \(seed) \(known): there is no \(unknown) to leave out"
    }
    return nil
  }

  /// After `rialto`; in the order in which a person would give them.
  var arguments: [String] {
    var words = ["simulate", "--seed", "\(seed)"]
    if let nodes { words += ["--nodes", "\(nodes)"] }
    words += ["--seconds", "\(seconds)", "--profile", name.rawValue]
    if hasFunds { words.append("--funds") }
    if let isHostile { words.append(isHostile ? "--hostile" : "--no-hostile") }
    let left = profile.faults.indices.filter { without.contains($0) }
    if !left.isEmpty { words += ["--without", IndexList.text(left)] }
    if let commandsMax { words += ["--commands", "\(commandsMax)"] }
    let changes = ProfileSetting.allCases.compactMap { setting in
      overrides[setting].map { "\(setting.rawValue)=\(setting.text($0))" }
    }
    if !changes.isEmpty { words += ["--set", changes.joined(separator: ",")] }
    return words
  }

  /// The command that shows this run again.
  package var command: String { "rialto " + arguments.joined(separator: " ") }
}

/// Parses and prints a list of indices on a command line, such as `0-4,7`.
package enum IndexList {
  /// Above anything that a plan has.
  static let indexMax = 999_999

  /// - Parameter indices: ascending.
  static func text(_ indices: [Int]) -> String {
    var parts: [String] = []
    var index = 0
    while index < indices.count {
      var end = index
      while end + 1 < indices.count, indices[end + 1] == indices[end] + 1 { end += 1 }
      parts.append(end == index ? "\(indices[index])" : "\(indices[index])-\(indices[end])")
      index = end + 1
    }
    return parts.joined(separator: ",")
  }

  /// - Returns: nil if the text is not a list of indices.
  package static func parse(_ text: String) -> Set<Int>? {
    var found: Set<Int> = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      let ends = part.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) ?? -1 }
      guard (1...2).contains(ends.count), let first = ends.first, let last = ends.last, first >= 0, first <= last,
        last <= indexMax
      else { return nil }
      found.formUnion(first...last)
    }
    return found
  }
}

/// A setting of a profile whose generated value a user can override.
package enum ProfileSetting: String, CaseIterable, Sendable {
  case fanout
  case transport
  case latencyMin = "latency-min"
  case latencyMax = "latency-max"
  case tail
  case loss
  case duplicates
  case skew
  case drift
  case syncMin = "sync-min"
  case syncMax = "sync-max"
  case clients
  case burst
  case burstCommands = "burst-commands"
  case `repeat`
  case chase
  case replacements
  case retention
  case rules
  case steps
  case probation
  case removeAfter = "remove-after"

  /// The field of the profile, its range, and its unit (empty for a plain count).
  fileprivate var row: (field: WritableKeyPath<SimulationProfile, UInt64>, allowed: ClosedRange<UInt64>, unit: String) {
    switch self {
    case .fanout: (\.fanout.unsigned, 1...64, "")
    case .transport: (\.transport.number, 0...1, "")
    case .latencyMin: (\.latencyMin, 0...10_000_000, "µs")
    case .latencyMax: (\.latencyMax, 0...10_000_000, "µs")
    case .tail: (\.tailPerMille, 0...1_000, "‰")
    // A stream that loses everything would retransmit for ever.
    case .loss: (\.lossPerMille, 0...900, "‰")
    case .duplicates: (\.duplicatePerMille, 0...1_000, "‰")
    case .skew: (\.skewMilliseconds, 0...60_000, "ms")
    case .drift: (\.driftPerMillion, 0...100_000, "ppm")
    case .syncMin: (\.syncMin, 0...10_000_000, "µs")
    case .syncMax: (\.syncMax, 0...10_000_000, "µs")
    case .clients: (\.clients.unsigned, 1...1_000, "")
    case .burst: (\.burstMicroseconds, 1_000...10_000_000, "µs")
    case .burstCommands: (\.burstCommands.unsigned, 1...64, "")
    case .repeat: (\.repeatPerMille, 0...1_000, "‰")
    case .chase: (\.chasePerMille, 0...1_000, "‰")
    case .replacements: (\.hasReplacements.number, 0...1, "")
    case .retention: (\.hasRetention.number, 0...1, "")
    case .rules: (\.rules.number, 1...UInt64(Rules.newest.rawValue), "")
    case .steps: (\.stepsMax.unsigned, 1...UInt64(StepBudget.standard.stepsMax), "")
    case .probation: (\.probationMicroseconds, 1_000...10_000_000, "µs")
    case .removeAfter: (\.removeAfterMicroseconds, 1_000_000...86_400_000_000, "µs")
    }
  }

  var allowed: ClosedRange<UInt64> { row.allowed }
  package var unit: String { row.unit }

  fileprivate func text(_ value: UInt64) -> String {
    self == .transport ? SimulationProfile.Transport.allCases[Int(value)].rawValue : "\(value)"
  }

  /// Reads `loss=0,skew=0`; of two values for one setting the last one counts.
  package static func parse(_ text: String) throws(ProfileSettingError) -> [ProfileSetting: UInt64] {
    var found: [ProfileSetting: UInt64] = [:]
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      let words = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
      guard words.count == 2 else { throw .malformed(String(part)) }
      guard let setting = ProfileSetting(rawValue: words[0]) else { throw .unknown(words[0]) }
      let value = setting == .transport ? SimulationProfile.Transport(rawValue: words[1])?.number : UInt64(words[1])
      guard let value, setting.allowed.contains(value) else { throw .outOfRange(setting, words[1]) }
      found[setting] = value
    }
    return found
  }
}

/// An error in the text that overrides a `ProfileSetting`.
package enum ProfileSettingError: Error, Hashable, CustomStringConvertible {
  case malformed(String)
  case unknown(String)
  case outOfRange(ProfileSetting, String)

  package var description: String {
    switch self {
    case .malformed(let text): "'\(text)' is not a setting and its value, such as loss=0"
    case .unknown(let name):
      "there is no setting '\(name)'; there are " + ProfileSetting.allCases.map(\.rawValue).joined(separator: ", ")
    case .outOfRange(.transport, let text): "transport is stream or datagram, not '\(text)'"
    case .outOfRange(let setting, let text):
      "\(setting.rawValue) is a whole number from \(setting.allowed.lowerBound) to \(setting.allowed.upperBound)"
        + "\(setting.unit.isEmpty ? "" : " " + setting.unit), not '\(text)'"
    }
  }
}

extension SimulationProfile {
  subscript(_ setting: ProfileSetting) -> UInt64 {
    get { self[keyPath: setting.row.field] }
    set {
      precondition(setting.allowed.contains(newValue))
      self[keyPath: setting.row.field] = newValue
    }
  }
}

extension SimulationProfile.Transport {
  fileprivate var number: UInt64 {
    get { self == .stream ? 0 : 1 }
    set { self = Self.allCases[Int(newValue)] }
  }
}

extension Rules {
  fileprivate var number: UInt64 {
    get { UInt64(rawValue) }
    set { self = Rules(rawValue: UInt8(newValue)) }
  }
}

extension Bool {
  fileprivate var number: UInt64 {
    get { self ? 1 : 0 }
    set { self = newValue != 0 }
  }
}

extension Int {
  fileprivate var unsigned: UInt64 {
    get { UInt64(self) }
    set { self = Int(newValue) }
  }
}
