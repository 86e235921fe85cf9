import Primitives

/// The protocol versions to which a log entry can upgrade the book. Each version includes the earlier ones.
@usableFromInline package enum BookRules: Hashable, Sendable {
  /// Protocol version 4.
  case shares
  /// Protocol version 5.
  case budgets(StepBudget)
  /// Protocol version 6. A book that has a budget keeps it.
  case version6(StepBudget)
  /// Protocol version 7. Likewise.
  case version7(StepBudget)
  /// Protocol version 8. Likewise.
  case version8(StepBudget)

  /// The rules that a new cluster adopts with its first entry.
  package static var newest: Self { .version8(.standard) }

  /// Nil for protocol version 4.
  package var budget: StepBudget? {
    switch self {
    case .shares: nil
    case .budgets(let budget), .version6(let budget), .version7(let budget), .version8(let budget): budget
    }
  }

  /// The number of the protocol version.
  package var version: UInt8 {
    switch self {
    case .shares: 4
    case .budgets: 5
    case .version6: 6
    case .version7: 7
    case .version8: 8
    }
  }

  package var includesVersion6: Bool { version >= 6 }

  /// Nil unless the version is known, and has a budget.
  package init?(version: UInt8, _ budget: StepBudget) {
    switch version {
    case 5: self = .budgets(budget)
    case 6: self = .version6(budget)
    case 7: self = .version7(budget)
    case 8: self = .version8(budget)
    default: return nil
    }
  }
}

/// Limits the matching work that one entry may cause, counted in steps.
///
/// A step is a fill, a self-trade prevention, the entry of a triggered stop, or the release of a list's held orders.
/// - Source: `docs/reference/matching.md`.
@usableFromInline package struct StepBudget: Hashable, Sendable {
  /// After this many steps of an entry, an iceberg trades its hidden remainder in one fill.
  package var slicedSteps: Int
  /// An order may take this many steps of its own. After this many steps of an entry, no further stop enters.
  package var stepsMax: Int

  /// In protocol version 5, the trades of one entry wake at most this many stalled stops. They may stall again, so each
  /// trade could cost as much.
  var wokenStopsMax: Int { max(1, stepsMax / 10) }

  /// In protocol version 6, an account's turn in the queue of triggered stops lasts until it has used this many steps.
  var turnSteps: Int { max(1, stepsMax / 10) }

  /// The budget of every cluster. Tests and simulations adopt smaller ones.
  package static var standard: Self { Self(slicedSteps: 1_000, stepsMax: 10_000) }
  /// The budget before protocol version 5.
  package static var unlimited: Self { Self(slicedSteps: .max / 2, stepsMax: .max / 2) }

  package init(slicedSteps: Int, stepsMax: Int) { (self.slicedSteps, self.stepsMax) = (slicedSteps, stepsMax) }

  init(from reader: inout ByteReader) throws(CodecError) {
    slicedSteps = Int(try reader.readVarint("sliced steps", max: UInt64(Self.standard.slicedSteps)))
    stepsMax = Int(try reader.readVarint("steps at most", max: UInt64(Self.standard.stepsMax)))
    guard stepsMax > 0 else { throw .invalid(field: "steps at most") }
  }
}

extension StepBudget: Checksummed {}

extension StepBudget: ByteEncodable {
  @usableFromInline package func write(to writer: inout ByteWriter) {
    for number in [slicedSteps, stepsMax] { writer.writeVarint(UInt64(truncatingIfNeeded: number)) }
  }
}
