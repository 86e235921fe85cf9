import EventLog
import Inspect
import OrderBook
import Primitives

extension FileFault {
  /// Lists what a comparison got wrong about this fault. The damaged copy is on the right.
  /// - Returns: nil if it named the place and the cause.
  package func disagreement(with found: Divergence) -> String? {
    let second = stamp.map { Checkpoint.number(closing: $0) }
    var wrong: [String] = []
    func expect<Value: Equatable>(_ value: Value, _ expected: Value, _ what: String) {
      if value != expected { wrong.append("\(what) is \(value), not \(expected)") }
    }
    expect(found.verdict, .divergent, "the verdict")
    expect(found.cause, cause, "the cause")
    expect(found.culprit, kind == .equivocate ? .author : .right, "the culprit")
    if ![.extraFill, .bitflipBook, .bitflipOrders].contains(kind) {
      expect(found.checkpoint, second, "the checkpoint")
    }
    switch kind {
    case .bitflipLog, .bitflipColumn, .bitflipRun, .mixedRun:
      expect(found.entry?.dot.origin, origin, "the origin")
      let isThere = found.entry.map { ((first ?? 0)...(last ?? 0)).contains($0.dot.sequence) }
      expect(isThere, true, "that the entry lies in the batch")
    case .dropEntry, .dropRun:
      expect(found.entry?.dot, origin.map { Dot(origin: $0, sequence: first ?? 0) }, "the entry")
    case .alterEntry, .equivocate: expect(found.entry?.dot, entry, "the entry")
    case .skipFill:
      // If equal fills follow each other, no comparison can tell which one is gone.
      let isTwin = found.fill.map { $0.number > fill ?? .max && $0.fills.left?.summary == before } ?? false
      if !isTwin { expect(found.fill?.number, fill, "the fill") }
    case .extraFill, .swapFills: expect(found.fill?.number, fill, "the fill")
    case .bitflipBook, .bitflipOrders: expect(found.order, order, "the order")
    }
    return wrong.isEmpty ? nil : wrong.joined(separator: "; ")
  }

  private var cause: Divergence.Cause {
    switch kind {
    case .bitflipLog, .bitflipColumn, .bitflipRun, .mixedRun, .alterEntry: .altered
    case .dropEntry, .dropRun, .skipFill: .missing
    case .equivocate: .equivocation
    case .extraFill: .extra
    case .swapFills, .bitflipBook, .bitflipOrders: .sameLog
    }
  }
}

extension StoredFill {
  var summary: String { "\(maker) with \(taker), \(quantityLots) at \(priceTicks)" }
}
