import Membership
import ReadModel
import RialtoClient

/// Encodes the snapshot of open orders with which an account's subscription begins.
///
/// The snapshot must be consistent, but encoding many orders takes too long for one event-loop iteration. So `advance`
/// encodes them incrementally beforehand, and `finish` encodes only the orders that have changed since.
final class OpeningDraft {
  /// Fewer orders need no `advance`.
  static let ordersPerStep = 2_048

  let readModel: ReadModelState
  private let account: AccountID
  /// How many entries were final at the first step.
  private var entries: UInt64 = 0
  private var rest: ArraySlice<Int>?
  private var encoded = ByteWriter()
  private var ranges: [Range<Int>] = []
  /// By an order's slot, its place in `ranges`.
  private var places = SlotIndex()

  init(of account: AccountID, in readModel: ReadModelState) { (self.account, self.readModel) = (account, readModel) }

  /// About the memory of the result of `finish`, once `advance` has passed all orders.
  var finishedBytes: Int { ranges.count * EncodedUpdate.usualEventBytes }

  /// - Returns: whether it has passed all orders.
  func advance(by count: Int = ordersPerStep) -> Bool {
    let slots = rest ?? readModel.openSlots(of: account)[...]
    if rest == nil {
      (entries, encoded) = (readModel.entries, ByteWriter(reserving: slots.count * EncodedUpdate.usualEventBytes))
    }
    for slot in slots.prefix(count) where !readModel.hasChanged(slot: slot, after: entries) {
      let start = encoded.count
      write(slot, to: &encoded)
      places.set(UInt64(slot), to: ranges.count)
      ranges.append(start..<encoded.count)
    }
    rest = slots.dropFirst(count)
    return slots.count <= count
  }

  /// The orders that are open now, in as many parts as it takes, one at least.
  func finish(_ tradeIDs: TradeIDs = TradeIDs()) -> [EncodedUpdate] {
    let slots = readModel.openSlots(of: account)
    return stride(from: 0, to: max(slots.count, 1), by: AccountUpdate.eventsMax).map { start in
      let part = slots[start...].prefix(AccountUpdate.eventsMax)
      var writer = ByteWriter(reserving: part.count * EncodedUpdate.usualEventBytes)
      AccountUpdate.write(
        open: part.count, isTruncated: part.endIndex < slots.count, trades: tradeIDs.position(after: readModel.fills),
        through: readModel.position.stamp,
        to: &writer
      ) { writer in
        for slot in part {
          if let index = places.slot(of: UInt64(slot)), !readModel.hasChanged(slot: slot, after: entries) {
            encoded.bytes.withUnsafeBytes { writer.write(UnsafeRawBufferPointer(rebasing: $0[ranges[index]])) }
          } else {
            write(slot, to: &writer)
          }
        }
      }
      return EncodedUpdate(bytes: writer.bytes, weight: nil)
    }
  }

  private func write(_ slot: Int, to writer: inout ByteWriter) {
    let order = readModel.order(at: slot)
    let list = order.state.list.isNone ? .none : readModel.listClientID(of: order.state.dot)
    AccountOrder(order, readModel.symbol(of: order.state.order.instrument), listClientID: list).write(to: &writer)
  }
}
