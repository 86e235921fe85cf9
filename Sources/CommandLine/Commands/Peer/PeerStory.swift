import CommandSupport
import RialtoClient
import Server

/// Compares successive summaries of a peer's state (`NodeOutline`), and formats the changes as short lines.
struct PeerStory {
  /// Every peer shows the first checkpoint in each span of this length, so that terminals show the same hashes.
  private static let bookSeconds: UInt64 = 5

  private var last: NodeOutline?
  /// The members that the story last called running.
  private var running: Set<String>
  /// The entries that the node had on disk; nil once it has caught up.
  private var entriesAtStart: UInt64?
  private var holdsMutex = false
  private var shownCheckpoint: UInt64 = 0
  private var shownBook = ""

  /// - Parameter found: the nodes that were running when the peer started.
  init(found: [String]) { running = Set(found) }

  static func opening(_ seat: ClusterDirectory.Seat, found: [String], in path: String, isShared: Bool = false) -> String
  {
    let others = found.isEmpty ? "no other peer" : found.joined(separator: ", ")
    return switch seat.role {
    case .founder: "\(seat.name) creates a cluster in \(path)"
    case .joiner where isShared: "\(seat.name) joins the shared cluster in \(path)"
    case .resumed where isShared: "\(seat.name) resumes in the shared cluster in \(path)"
    case .joiner: "\(seat.name) found \(others) in \(path)"
    case .resumed: "\(seat.name) resumes in \(path), and found \(others)"
    }
  }

  mutating func lines(for new: NodeOutline) -> [String] {
    if last == nil { entriesAtStart = new.entries }
    let old = last ?? new
    last = new
    var lines: [String] = []
    // A lease ends with the view in which it was granted.
    var release = new.view != old.view && exchange(&holdsMutex, with: false) ? "released the join mutex" : nil
    if new.isMember, !old.isMember {
      let names = new.others.map(\.name).sorted(byName: \.self)
      running = Set(names)
      lines.append("joined \(names.joined(separator: ", "))" + (release.take().map { ", and " + $0 } ?? ""))
    } else if new.isMember {
      lines += changesOfMembers(from: old, to: new)
    }
    if let release { lines.append(release) }
    if new.leases > old.leases {
      holdsMutex = true
      lines.append("took the join mutex")
    }
    if new.refusal == nil, let start = entriesAtStart.take(), !new.others.isEmpty {
      lines.append("fetched \((new.entries - min(start, new.entries)).counted("entry"))")
    }
    if entriesAtStart == nil, let line = book(in: new) { lines.append(line) }
    return lines
  }

  private mutating func changesOfMembers(from old: NodeOutline, to new: NodeOutline) -> [String] {
    let count = (new.others.count + 1).counted("member")
    var lines = old.others.filter { member in !new.others.contains { $0.name == member.name } }.map { member in
      running.remove(member.name)
      return "\(member.name) left: \(count)"
    }
    for member in new.others {
      guard let before = old.others.first(where: { $0.name == member.name }) else {
        running.insert(member.name)
        lines.append("\(member.name) joined: \(count)")
        continue
      }
      if member.isConnected {
        if running.insert(member.name).inserted { lines.append("\(member.name) is back") }
      } else if before.isConnected, running.remove(member.name) != nil {
        lines.append("\(member.name) is unreachable; it stays a member")
      }
    }
    return lines
  }

  /// A checkpoint is shown once all running writers have attested it, or else when the next one is due.
  private mutating func book(in outline: NodeOutline) -> String? {
    let (books, span) = (outline.books, Self.bookSeconds)
    let firsts = books.indices.filter { $0 == 0 || books[$0 - 1].checkpoint / span < books[$0].checkpoint / span }
    let due = firsts.map { books[$0] }.filter { $0.checkpoint / span > shownCheckpoint / span }
    let expected = 1 + outline.others.count { $0.isWriter && $0.isConnected }
    guard let newest = due.last else { return nil }
    let overdue = shownCheckpoint == 0 ? nil : due.dropLast().last
    guard let book = newest.attestations >= expected ? newest : overdue else { return nil }
    shownCheckpoint = book.checkpoint
    // A missing attestation is no disagreement. `VerdictWatch` reports a real one.
    let (peers, missing) = (outline.others.count + 1, outline.others.count { !$0.isConnected })
    let late = peers - missing - book.attestations
    let parts = [
      book.attestations > 1 ? "\(book.attestations) of \(peers) peers agree" : "not compared",
      missing > 0 ? "\(missing) unreachable" : nil, late > 0 && book.attestations > 1 ? "\(late) not compared" : nil,
    ]
    let words = outline.others.isEmpty ? "no other peer" : parts.compactMap(\.self).joined(separator: ", ")
    let line = "book \(book.hash.prefix(8)): \(words)"
    return exchange(&shownBook, with: line) == line ? nil : line
  }
}
