import Formats
import RialtoClient

/// A finding, for people.
extension NodeFinding {
  /// Whether it is about the node that has it. Otherwise it blames `member`.
  var isOwn: Bool { !["wrong_attestation", "wrong_digest", "equivocation"].contains(cause) }

  /// When the fault began, as far as that is known: a checkpoint covers the second before its number.
  var beganAt: UInt64 { checkpoint > 0 ? min(noticedAt, (checkpoint - 1) * 1_000) : noticedAt }
  var endedAt: UInt64? { state == "repaired" || state == "outlived" ? changedAt : nil }

  /// Whether the node has rebuilt its book from its log, found no fault in the old one, and still differs.
  var isConfirmedByReplay: Bool {
    attempts > 1 && damage.isEmpty && differencesTotal == 0 && item == nil && fill == nil
  }

  package var line: String { UTCTime(milliseconds: noticedAt).text("%Y-%m-%d %H:%M:%S UTC  ") + text }

  /// The same blame, once the other member is right again.
  func ended(at milliseconds: UInt64) -> NodeFinding {
    var ended = self
    (ended.state, ended.changedAt) = ("repaired", milliseconds)
    guard areDetailsWithheld != true else { return ended.summary }
    // The state is the last clause of the text.
    ended.text = String(text.prefix(upTo: text.lastIndex(of: ";") ?? text.endIndex)) + "; repaired"
    return ended
  }

  var reason: ClusterVerdict.Reason {
    switch cause {
    case "log_damage": .log
    case "lost_data": .lostData
    case "equivocation": .equivocation
    case "wrong_attestation", "wrong_digest": .attestation
    case "book_damage": .memory
    default: !damage.isEmpty || differencesTotal > 0 || item != nil ? .memory : fill == nil ? .book : .fill
    }
  }

  var causeText: String {
    let withheld = areDetailsWithheld == true ? "; details need an admin key" : ""
    switch reason {
    case .memory:
      let place = symbol.isEmpty ? nil : [symbol, side, price].filter { !$0.isEmpty }.joined(separator: " ")
      let more = differencesTotal > 1 ? ", and \((differencesTotal - 1).counted("more order")) changed" : ""
      let part: String? =
        place.map { (damage == "book" ? "the instrument " : "the book of ") + $0 }
        ?? (damage.isEmpty ? nil : "its \(damage)")
      let order = orders.count == 1 ? "order \(orders[0])" + (place.map { " in \($0)" } ?? "") : nil
      let detail: String? = differences.first.map { $0.change + more } ?? item ?? order ?? part
      return "its memory changed" + (detail.map { ": " + $0 } ?? withheld)
    case .fill:
      let orders = fill.map { "between orders \($0.maker) and \($0.taker)" } ?? ""
      return "unknown: it left out the fill " + (fillText.map { "of \($0) " } ?? "") + orders
    case .log:
      return entry.isEmpty ? "its file on disk was damaged" + withheld : "its log on disk was damaged at entry \(entry)"
    case .lostData: return "it lost data" + (item.map { ": " + $0 } ?? withheld)
    case .equivocation:
      return "its key signed two different batches" + (entry.isEmpty ? "" : " for entry \(entry)")
        + ", as an old copy of its disk or a second process would"
    case .attestation: return "unknown: it published a hash that the log does not give"
    default:
      let other = cause == "contradicted" ? "the majority's" : "a replay of its log"
      return "unknown: its hash differed from \(other)" + withheld
    }
  }

  /// A line for each order that differed.
  package var differenceLines: [String] {
    guard areDetailsWithheld != true else { return [] }
    var lines = differences.map { difference in
      "order \(difference.order): \(difference.here?.words ?? "not there") here, "
        + "\(difference.rebuilt?.words ?? "not there") in the rebuilt book"
    }
    let more = differencesTotal - min(differencesTotal, UInt64(differences.count))
    if more > 0 { lines.append("and \(more.counted("more order"))") }
    return lines
  }
}

extension NodeFinding.Difference {
  fileprivate var change: String {
    guard let here, let rebuilt else {
      return "order \(order) was " + (here == nil ? "missing" : "not meant to be open")
    }
    let change =
      if here.openLots != rebuilt.openLots {
        "\(here.openText) open instead of \(rebuilt.openText)"
      } else if here.filledLots != rebuilt.filledLots {
        "\(here.filledText) filled instead of \(rebuilt.filledText)"
      } else if here.price != rebuilt.price {
        "the price \(here.price) instead of \(rebuilt.price)"
      } else {
        "other terms"
      }
    return "order \(order) had \(change)"
  }
}

extension NodeFinding.Side {
  fileprivate var openText: String { open ?? "\(openLots) lots" }
  fileprivate var filledText: String { filled ?? "\(filledLots) lots" }

  fileprivate var words: String {
    "\(symbol) \(side) \(price), open \(openText), filled \(filledText)" + (protection.map { " (\($0))" } ?? "")
  }
}
