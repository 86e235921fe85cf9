import EventLog
import Gossip
import Logging
import Membership
import Primitives

extension PeerMessage {
  /// How a gossip message appears in the log; nil for others. Digests pass all the time, so their level is lower.
  func logRecord(_ register: Register) -> (level: Logger.Level, text: String)? {
    func name(_ origin: OriginIndex) -> String { register[origin]?.name ?? "origin \(origin)" }
    func entries(_ origin: OriginIndex, _ first: UInt64, _ last: UInt64) -> String {
      "\(name(origin))'s " + (first == last ? "entry \(first)" : "entries \(first) to \(last)")
    }
    switch self {
    case .batch(let batch):
      guard let header = try? BatchHeader(canonicalBytes: batch.bytes) else { return nil }
      return (.debug, entries(header.origin, header.firstSequence, header.lastSequence))
    case .announce(let announcement) where !announcement.heads.isEmpty:
      let heads = announcement.heads.map { entries($0.origin, $0.from, $0.through) }
      return (.debug, "an announcement of " + heads.joined(separator: ", "))
    case .request(let range): return (.debug, "a request for " + entries(range.origin, range.from, range.through))
    case .prune(let origins): return (.debug, "a prune for " + origins.map(name).joined(separator: ", "))
    case .graft(let origins): return (.debug, "a graft for " + origins.map(name).joined(separator: ", "))
    case .digest(let digest): return (.trace, "a digest, entries hash \(digest.appliedHash.prefix(8))")
    default: return nil
    }
  }
}
