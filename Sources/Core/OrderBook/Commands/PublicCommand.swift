import Primitives

/// A command that a program submits to the book.
///
/// Other requests are methods of the client.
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
    case .change(let value): self = .change(value)
    case .cancelAfter(let value): self = .cancelAfter(value)
    case .tick: self = .tick
    }
  }
}
