import OrderBook
import Primitives

/// The postings of one transfer: for its id, for the account that it debits, and for the account that it credits.
///
/// A deposit or a withdrawal has only one account, and a posting for that account's asset in place of the other. A
/// rejected transfer has one with the key 0. So every transfer has the same number of postings, and each search can
/// check that the index accounts for all rows. Otherwise a lost part of the index would read as "no such transfer".
struct TransferPostings {
  static let count = 3
  static let selectSQL = "SELECT number, stamp, id, from_account, to_account, reason, asset FROM transfers"

  let number: UInt64
  private let stamp: Stamp
  private let id: TransferID
  private let from: AccountID?
  private let to: AccountID?
  private let isRejected: Bool
  private let asset: Asset?

  init(_ row: NumberedTransfer) {
    let transfer = row.record.transfer
    (number, stamp, id) = (row.number, row.record.stamp, transfer.id)
    (from, to, isRejected) = (transfer.from, transfer.to, row.record.rejectCause != nil)
    asset = transfer.asset
  }

  /// Reads a row of `selectSQL`. It accepts any value: a damaged row must not stop the node.
  init(_ row: SQLiteStatement) {
    func account(_ column: CInt) -> AccountID? { row.isNull(column) ? nil : AccountID(row.bits(column)) }
    (number, stamp, id) = (row.bits(0), row.stamp(1), (try? row.clientOrderID(2, "transfers.id")) ?? .none)
    (from, to, isRejected) = (account(3), account(4), row.int(5) != 0)
    asset = Asset(row.string(6))
  }

  /// Lets a search count an account's deposits or withdrawals without their rows. Its last bit tells state currencies
  /// from coins, and the others tell the account from one whose key has the same hash.
  static func tag(_ account: AccountID, isStateCurrency: Bool) -> UInt64 {
    (account.value % 32_767 + 1) << 1 | (isStateCurrency ? 1 : 0)
  }

  @inline(__always) func forEach(_ keys: PostingKeys, _ body: (Posting) -> Void) {
    func post(_ key: UInt64, tag: UInt64 = 0) {
      body(Posting(key: key, stamp: stamp.value, number: number, renaming: tag))
    }
    func post(_ account: AccountID?, _ list: TransferList) { post(account.map { keys.key($0, list) } ?? 0) }
    post(keys.key(owner: to == nil ? nil : from, id))
    if isRejected {
      post(from ?? to, .rejected)
      post(0)
    } else if from == nil || to == nil, let account = from ?? to {
      let list: TransferList = from == nil ? .deposits : .withdrawals
      let isStateCurrency = asset?.isStateCurrency ?? false
      let tag = Self.tag(account, isStateCurrency: isStateCurrency)
      post(keys.key(account, list, isStateCurrency: isStateCurrency), tag: tag)
      post(asset.map { keys.key(account, list, $0) } ?? 0, tag: tag)
    } else {
      post(from, .paymentsOut)
      post(to, .paymentsIn)
    }
  }
}
