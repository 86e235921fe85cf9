import NIOCore
import Replica
import RialtoClient
import Storage
import Synchronization

/// Gets forgotten transfers from other members, and checks them before this node stores them. An unchecked copy of a
/// damaged row would count as a second source for it.
///
/// The book has only the end of their hash chain. So a first pass reads one member's whole history, and keeps the
/// chain's link after each page. If the last link is the book's, the links then check each page of any member.
///
/// If no member has every row, the chain cannot be checked. Then two members must have the same rows, unless the
/// cluster has only one other member.
final class CheckedTransfers: NodePart {
  private typealias Gap = ClosedRange<UInt64>
  private typealias Peer = PeerQueries.Peer

  private enum History: Sendable {
    /// The links before the first page, and after each one.
    case sound([TransferChain])
    case incomplete
    case damaged
  }

  private static var pageRows: Int { TransferPage.countMax / TransferChain.blockRecords * TransferChain.blockRecords }
  /// A damaged history is read again after this time, because its operator may have replaced it.
  private static let distrust = TimeAmount.minutes(10)
  private static let busyRetriesMax = 20

  let driver: ReplicaDriver
  private let queries: PeerQueries
  /// The hash chain's links at the page boundaries, from a history whose last link matched the book's hash.
  private var links = [TransferChain()]
  private var damagedUntil: [PublicKey: NIODeadline] = [:]
  /// The members that lack rows. They may be fetching too, so this is forgotten whenever a fetch finds nothing.
  private var incomplete: Set<PublicKey> = []

  init(_ driver: ReplicaDriver, _ queries: PeerQueries) { (self.driver, self.queries) = (driver, queries) }

  /// As `NumberedRowFetcher.Fetch`.
  func fetch(
    from peers: [PeerQueries.Peer], in gaps: [ClosedRange<UInt64>], then: @escaping ([NumberedTransfer]?) -> Void
  ) {
    damagedUntil = damagedUntil.filter { $0.value > .now() }
    let checked = UInt64(links[links.count - 1].count)
    if let gap = gaps.first(where: { $0.lowerBound <= checked }) {
      let (links, wanted) = (links, gap.lowerBound...min(gap.upperBound, checked))
      return queries.ask(peers, as: AccountID(0)) {
        await Self.rows(in: wanted, of: $0, matching: links)
      } then: {
        then($0.value)
      }
    }
    let trusted = peers.filter { damagedUntil[$0.key] == nil }
    let chain = replica.withBook { $0.forgottenChain }
    guard gaps.contains(where: { $0.lowerBound <= chain.count }),
      let peer = trusted.first(where: { !incomplete.contains($0.key) })
    else {
      return fetchAgreed(from: trusted, in: gaps[...], then: then)
    }
    queries.ask([peer], as: AccountID(0)) {
      try await Self.history(of: $0, endingIn: chain)
    } then: { [self] outcome in
      guard phase.isServing else { return then(nil) }
      switch outcome.value {
      case .sound(let found)?: links = found
      case .incomplete?: incomplete.insert(peer.key)
      case .damaged?:
        damagedUntil[peer.key] = .now() + Self.distrust
        logger.error(
          "the forgotten transfers of \(peer.name) do not give the book's hash; check it with `rialto verify`")
      case nil: return fetch(from: peers.filter { $0.key != peer.key }, in: gaps, then: then)
      }
      fetch(from: peers, in: gaps, then: then)
    }
  }

  // MARK: By the book's hash

  private static func history(of peer: RialtoClient, endingIn end: TransferChain) async throws -> History {
    var (links, chain) = ([TransferChain()], TransferChain())
    while chain.count < end.count {
      guard let page = try await page(after: chain, through: min(chain.count + pageRows, end.count), of: peer) else {
        return .incomplete
      }
      chain = page.chain
      links.append(chain)
    }
    return chain == end ? .sound(links) : .damaged
  }

  /// The newest rows of a gap, down to the first page that this member lacks, or that does not match its links.
  private static func rows(
    in gap: Gap, of peer: RialtoClient, matching links: [TransferChain]
  ) async -> [NumberedTransfer]? {
    var rows: [NumberedTransfer] = []
    let indices = Int(gap.lowerBound - 1) / pageRows...Int(gap.upperBound - 1) / pageRows
    for index in indices.reversed().prefix(NumberedTransfer.pagesMax) {
      guard let page = try? await page(after: links[index], through: links[index + 1].count, of: peer),
        page.chain == links[index + 1]
      else { break }
      rows += page.rows.filter { gap.contains($0.number) }
    }
    return rows.isEmpty ? nil : rows
  }

  /// The rows that follow a link, newest first, and the link after them; nil if the member lacks one.
  private static func page(
    after start: TransferChain, through last: Int, of peer: RialtoClient, retries: Int = busyRetriesMax
  ) async throws -> (rows: [NumberedTransfer], chain: TransferChain)? {
    let rows: [NumberedTransfer]
    do {
      rows = try await NumberedTransfer.page(downFrom: UInt64(last), count: last - start.count, peer)
    } catch ClientError.requestRefused(let refusal) where refusal.cause == .busy && retries > 0 {
      // The first pass would begin again otherwise.
      try await Task.sleep(for: .milliseconds(100))
      return try await page(after: start, through: last, of: peer, retries: retries - 1)
    }
    guard rows.count == last - start.count, rows.first?.number == UInt64(last) else { return nil }
    let (records, size, sha) = (Array(rows.map(\.record).reversed()), TransferChain.blockRecords, SHA256())
    let blocks = stride(from: 0, to: records.count, by: size)
    return (rows, blocks.reduce(start) { $0.appending(Array(records[$1..<$1 + size]), sha) })
  }

  // MARK: By two members

  private func fetchAgreed(
    from peers: [Peer], in gaps: ArraySlice<Gap>, then: @escaping ([NumberedTransfer]?) -> Void
  ) {
    guard let gap = gaps.first, !peers.isEmpty, phase.isServing else {
      incomplete = []
      return then(nil)
    }
    let isAlone = replica.viewValue.members.count { [own = replica.member] in $0.origin != own } == 1
    let offers = Mutex<[[NumberedTransfer]]>([])
    queries.ask(peers, as: AccountID(0)) { peer -> [NumberedTransfer]? in
      for offer in offers.withLock({ $0 }) {
        let newest = offer[0].number
        let rows = await NumberedTransfer.rows(in: offer[offer.count - 1].number...newest, of: peer)
        func isSame(_ row: NumberedTransfer) -> Bool { offer[Int(newest - row.number)] == row }
        if case let same = rows.drop(while: { !isSame($0) }).prefix(while: isSame), !same.isEmpty { return Array(same) }
      }
      let rows = await NumberedTransfer.rows(in: gap, of: peer)
      if !rows.isEmpty { offers.withLock { $0.append(rows) } }
      return isAlone && !rows.isEmpty ? rows : nil
    } then: { [self] outcome in
      if let rows = outcome.value { then(rows) } else { fetchAgreed(from: peers, in: gaps.dropFirst(), then: then) }
    }
  }
}
