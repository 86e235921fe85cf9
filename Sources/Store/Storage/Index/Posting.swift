import OrderBook
import Primitives

/// The posting lists that make up the index by account.
enum PostingList: Int64, CaseIterable, SQLiteInteger {
  /// By account and instrument.
  case orders, fills
  /// Orders by account and client order id.
  case clientIDs
  /// By account and `TransferList`, and by transfer id. It has exactly the `TransferPostings` of the table's rows.
  case transfers

  var stored: Int64 { rawValue }
}

/// An entry of the index by account: a hint that a row may match a key.
///
/// Readers check the row itself. So the posting of an order or a fill may duplicate another posting, or remain after
/// its row is deleted.
struct Posting: Hashable {
  static let hashBits = 36
  static let groupBits = 8

  /// A hash, and below it a group: an order's origin, or its `namesakeRank` in the list of client order ids. Timestamps
  /// and numbers ascend together within an origin, so a block of one group has narrow bounds for both.
  var key: UInt64
  /// When the order was placed, or the fill or transfer was made.
  var stamp: UInt64
  /// The number of the fill or transfer, or the order's number as its client knows it.
  var number: UInt64
  /// The bits in which the number of the order's own entry id differs from `number`. Zero unless it was resubmitted.
  /// A deposit or a withdrawal has its `TransferPostings.tag` here.
  var renaming: UInt64 = 0

  /// The primary key of its row; for a transfer, its number.
  func row(in list: PostingList) -> Int64 {
    if list == .fills || list == .transfers { return number.stored }
    let own = number ^ renaming
    return Int64(own & 0xffff) &* PackedDot.originFactor &+ Int64(own >> 16)
  }

  static func number(of dot: Dot) -> UInt64 {
    PackedDot.canEncode(dot) ? dot.sequence << 16 | UInt64(dot.origin.value) : 0
  }

  @inline(__always) func combined(with other: Posting, by pick: (UInt64, UInt64) -> UInt64) -> Posting {
    Posting(
      key: pick(key, other.key), stamp: pick(stamp, other.stamp), number: pick(number, other.number),
      renaming: pick(renaming, other.renaming))
  }
}

/// Hashes the keys of postings. The hash uses a secret that is stored in the file, so a client cannot cause collisions
/// with another account's keys.
/// - Source: vector multiply-shift hashing, which is strongly universal.
struct PostingKeys {
  static let factorCount = 8

  var factors = (0..<factorCount).map { _ in UInt128.random(in: 0 ... .max) }

  func key(_ account: AccountID, _ instrument: Dot) -> UInt64 {
    key(account, sum: factors[2] &* UInt128(Posting.number(of: instrument)))
  }

  /// Deposits and withdrawals of state currencies have a group of their own, so that a block holds only one kind.
  func key(_ account: AccountID, _ list: TransferList, isStateCurrency: Bool = false) -> UInt64 {
    key(account, sum: factors[2] &* UInt128(list.rawValue)) | (isStateCurrency ? 1 : 0)
  }

  func key(_ account: AccountID, _ list: TransferList, _ asset: Asset) -> UInt64 {
    key(account, ClientOrderID(asset.description) ?? .none) | UInt64(list.rawValue)
  }

  /// Ids without an owner share the keys of account 0.
  func key(owner: AccountID?, _ id: TransferID) -> UInt64 { key(owner ?? AccountID(0), id) }

  func key(_ account: AccountID, _ id: ClientOrderID) -> UInt64 {
    if let integer = id.integer { return key(account, sum: factors[3] &* UInt128(integer)) }
    return id.withText { text in
      let words = text.count / 8
      var sum = factors[2] &* UInt128(text.count)
      for word in 0..<words { sum &+= factors[3 + word] &* UInt128(text.word(at: 8 * word)) }
      let rest = text[(8 * words)...].reduce(0) { $0 << 8 | UInt64($1) }
      return key(account, sum: sum &+ factors[3 + words] &* UInt128(rest))
    }
  }

  private func key(_ account: AccountID, sum: UInt128) -> UInt64 {
    let hash = UInt64(truncatingIfNeeded: (factors[0] &+ factors[1] &* UInt128(account.value) &+ sum) >> 64)
    return (hash >> (64 - Posting.hashBits)) << Posting.groupBits
  }
}

/// Collects the postings of new rows.
struct NewPostings {
  private let state: IndexState
  private(set) var orders: [Posting] = []
  private(set) var fills: [Posting] = []
  private(set) var clientIDs: [Posting] = []
  private(set) var transfers: [Posting] = []

  /// It leaves out the rows that the build of the index has yet to reach.
  init(_ state: IndexState) { self.state = state }

  mutating func reserve(orders orderCount: Int, fills fillCount: Int) {
    orders.reserveCapacity(orderCount)
    clientIDs.reserveCapacity(orderCount)
    fills.reserveCapacity(2 * fillCount)
  }

  /// It uses only what is settled when the order is placed. An order of a list is placed by the list's entry.
  @inline(__always) mutating func add(_ placed: OrderState) {
    guard placed.dot.stored <= state.lastOrder, placed.status != .pending else { return }
    let (account, own, stamp) = (placed.order.account, Posting.number(of: placed.dot), placed.stamp.value)
    if placed.rejectCause != .repeated {
      let first = Posting.number(of: placed.order.firstDot)
      let number = first == 0 ? own : first
      let key = state.keys.key(account, placed.order.instrument) | number & (1 << Posting.groupBits - 1)
      orders.append(Posting(key: key, stamp: stamp, number: number, renaming: number ^ own))
    }
    add(placed.order.clientOrderID, of: placed)
  }

  /// An order that amends have renamed needs a posting for its original id, and one for its newest.
  @inline(__always) mutating func add(_ id: ClientOrderID, of placed: OrderState) {
    guard placed.dot.stored <= state.lastOrder, !id.isNone else { return }
    let key = state.keys.key(placed.order.account, id) | UInt64(placed.namesakeRank)
    clientIDs.append(Posting(key: key, stamp: placed.stamp.value, number: Posting.number(of: placed.dot)))
  }

  /// - Parameter maker: nil if the history tables lack that order; `taker` likewise.
  mutating func add(fill number: UInt64, in instrument: Dot, at stamp: Stamp, maker: AccountID?, taker: AccountID?) {
    guard number <= state.lastFill else { return }
    if let maker { fills.append(Posting(key: state.keys.key(maker, instrument), stamp: stamp.value, number: number)) }
    guard let taker, taker != maker else { return }
    fills.append(Posting(key: state.keys.key(taker, instrument), stamp: stamp.value, number: number))
  }

  mutating func add(_ transfer: TransferPostings) {
    guard transfer.number.stored <= state.lastTransfer else { return }
    transfer.forEach(state.keys) { transfers.append($0) }
  }
}

extension [Posting] {
  private static let placeBits = 64 - Posting.hashBits - Posting.groupBits
  private static let digitBits = 11

  /// Sorts by key with a stable radix sort, and hands over the result in parts.
  func forEachSortedPart(of length: Int, _ body: ([Posting]) throws(StoreError) -> Void) throws(StoreError) {
    precondition(count <= 1 << Self.placeBits)
    var order = indices.map { self[$0].key << Self.placeBits | UInt64($0) }
    var spare = order
    for shift in stride(from: Self.placeBits, to: 64, by: Self.digitBits) {
      func digit(_ item: UInt64) -> Int { Int(truncatingIfNeeded: item &>> shift) & (1 << Self.digitBits - 1) }
      var starts = [Int](repeating: 0, count: 1 << Self.digitBits)
      for item in order { starts[digit(item)] &+= 1 }
      var sum = 0
      for index in starts.indices { sum += exchange(&starts[index], with: sum) }
      for item in order {
        spare[starts[digit(item)]] = item
        starts[digit(item)] &+= 1
      }
      swap(&order, &spare)
    }
    for first in stride(from: 0, to: count, by: length) {
      try body(order[first...].prefix(length).map { self[Int($0 & (1 << Self.placeBits - 1))] })
    }
  }
}
