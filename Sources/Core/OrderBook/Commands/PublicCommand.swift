import Primitives

/// A command that a program submits to the book.
///
/// This enum will never get another case. Other requests are methods of the client.
public enum Command: Hashable, Sendable {
  case instrument(Instrument)
  case order(Order)
  case cancel(Cancel)
  case amend(Amend)
  case cancelAll(CancelAll)
  case transfer(Transfer)
  case change(InstrumentChange)
  case cancelAfter(CancelAfter)
  /// Carries only a timestamp. A node logs a tick when something is due in an idle book; clients cannot send one.
  case tick

  /// The command as every reader of its bytes sees it: fields that have no meaning in it are cleared.
  public var canonical: Command { EngineCommand(self).canonical.nearest }
}

extension EngineCommand {
  @inlinable package init(_ command: Command) {
    switch command {
    case .instrument(let value): self = .instrument(value)
    case .order(let value): self = .order(value)
    case .cancel(let value): self = .cancel(value)
    case .amend(let value): self = .amend(value)
    case .cancelAll(let value): self = .cancelAll(value)
    case .transfer(let value): self = .transfer(value)
    case .change(let value): self = value.idLimit.map { .rememberIDs(atMost: $0) } ?? .change(value)
    case .cancelAfter(let value): self = .cancelAfter(value)
    case .tick: self = .tick
    }
  }

  /// The same command in the public enum, or else the case with the closest meaning.
  package var nearest: Command {
    switch self {
    case .instrument(let value): .instrument(value)
    case .order(let value): .order(value)
    case .cancel(let value): .cancel(value)
    case .amend(let value): .amend(value)
    case .cancelAll(let value): .cancelAll(value)
    case .transfer(let value): .transfer(value)
    case .change(let value): .change(value)
    case .cancelAfter(let value): .cancelAfter(value)
    case .tick, .adoptRules, .account, .list, .lockPayouts, .reconcile, .replace, .rememberTransfers: .tick
    case .rememberIDs(let count): .change(InstrumentChange(idLimit: count))
    }
  }
}

extension InstrumentChange {
  fileprivate init(idLimit: UInt64) {
    self.init(instrument: .none)
    self.idLimit = idLimit
  }
}
