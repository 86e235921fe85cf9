import Flow
import Primitives

/// Keeps a replay within the memory that the process may use.
///
/// The engine remembers the id of every order, so that part is known before the first operation. The size of the book
/// shows only while the flow runs. The sizes below are the largest that were measured, rounded up.
struct ReplayMemory {
  /// An order's id, in the engine and in the book hash.
  static let orderBytes = 176
  /// In addition, an id that the replay looks up itself: one that may be used again, or that has an expiry.
  static let lookupBytes = 96
  /// An estimate for a transfer: its record, and two new balances with their lines in the result.
  static let transferBytes = 2_000
  static let openOrderBytes = 80
  /// The events and undo records of a fill or cancel: one operation may end every open order.
  static let fillBytes = 240
  /// A price level that has no neighbours.
  static let levelBytes = 1_000

  private let name: String
  private let room: AvailableMemory
  private var idBytes = 0
  /// Upper bounds, from the prices and icebergs of the whole file.
  private var levelsMax = 0
  private var refreshesMax = (each: 0, all: 0)

  /// - Parameter keepsCopy: the replay keeps the operations as the engine got them.
  /// - Throws: if the ids of the orders alone do not fit.
  init(
    _ operations: ContiguousArray<FlowOperation>, file: String, reusesIDs: Bool, keepsCopy: Bool = false,
    room: AvailableMemory = .now(isGrowing: true)
  ) throws {
    name = file == "-" ? "stdin" : file
    self.room = room
    var (lowest, highest) = (Int64.max, Int64(0))
    for operation in operations {
      if keepsCopy { idBytes += MemoryLayout<FlowOperation>.stride * (operation.columns.isEmpty ? 1 : 3) }
      if operation.priceTicks > 0 {
        (lowest, highest) = (min(lowest, operation.priceTicks), max(highest, operation.priceTicks))
      }
      if operation.kind.isTransfer { idBytes += Self.transferBytes }
      guard operation.kind.isOrder else { continue }
      idBytes += Self.orderBytes + (reusesIDs || operation.lifetimeMilliseconds != 0 ? Self.lookupBytes : 0)
      if operation.stopPriceTicks != 0 { levelsMax += 1 }
      guard operation.displayLots > 0, operation.quantityLots > 0 else { continue }
      let refreshes = min(Int(operation.quantityLots / operation.displayLots), Int(Limits.icebergSlicesMax))
      refreshesMax = (max(refreshesMax.each, refreshes), refreshesMax.all + refreshes)
    }
    if highest > 0 { levelsMax += 2 * min(operations.count, Int(highest - lowest) + 1) }
    guard idBytes <= room.bytes else { throw room.refusal("\(name) needs \(idBytes.byteText) for its orders") }
  }

  /// - Parameter line: of the next operation.
  /// - Throws: if so many open orders may not fit.
  func check(openOrders: Int, line: Int) throws {
    let fills = openOrders + min(refreshesMax.all, openOrders * refreshesMax.each)
    let book = openOrders * Self.openOrderBytes + fills * Self.fillBytes + min(openOrders, levelsMax) * Self.levelBytes
    guard idBytes + book > room.bytes else { return }
    throw room.refusal("the book of \(name) grows until line \(line.grouped)")
  }
}
