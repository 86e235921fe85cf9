import CommandSupport
import Flow
import Primitives
import Workloads

/// Keeps a replay within the memory that the process may use.
///
/// The engine remembers the id of every order, so the memory for ids is known before the first operation. The size of
/// the book is known only while the flow runs. The sizes below are the largest measured, rounded up.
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
  private var rows = 0
  private var lowest = Int64.max
  private var highest: Int64 = 0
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
    // With lists, the replay keeps a copy of all rows in the order of their entries.
    let hasLists = operations.contains(where: \.kind.isList)
    for operation in operations {
      if hasLists { idBytes += operation.rowCount * MemoryLayout<FlowOperation>.stride }
      add(operation, reusesIDs: reusesIDs, keepsCopy: keepsCopy)
      for order in operation.orders { add(order, reusesIDs: reusesIDs, keepsCopy: keepsCopy) }
    }
    refreshesMax.all = min(refreshesMax.all, Replay.tapeWordsPerRound)
    if highest > 0 { levelsMax += 2 * min(rows, Int(highest - lowest) + 1) }
    guard idBytes <= room.bytes else { throw room.refusal("\(name) needs \(idBytes.byteText) for its orders") }
  }

  private mutating func add(_ row: FlowOperation, reusesIDs: Bool, keepsCopy: Bool) {
    rows += 1
    if keepsCopy { idBytes += MemoryLayout<FlowOperation>.stride * (row.columns.isEmpty ? 1 : 3) }
    if row.priceTicks > 0 { (lowest, highest) = (min(lowest, row.priceTicks), max(highest, row.priceTicks)) }
    if row.kind.isTransfer { idBytes += Self.transferBytes }
    guard row.kind.isOrder || row.kind.isList else { return }
    idBytes += Self.orderBytes + (reusesIDs || row.lifetimeMilliseconds != 0 ? Self.lookupBytes : 0)
    if row.stopPriceTicks != 0 || row.trailingBasisPoints != 0 { levelsMax += 1 }
    guard row.displayLots > 0, row.quantityLots > 0 else { return }
    let refreshes = min(Int(row.quantityLots / row.displayLots), Int(Limits.icebergSlicesMax))
    refreshesMax = (max(refreshesMax.each, refreshes), refreshesMax.all + refreshes)
  }

  /// - Parameter line: the line of the next operation.
  /// - Throws: if this many open orders may not fit in memory.
  func check(openOrders: Int, line: Int) throws {
    let fills = openOrders + min(refreshesMax.all, openOrders * refreshesMax.each)
    let book = openOrders * Self.openOrderBytes + fills * Self.fillBytes + min(openOrders, levelsMax) * Self.levelBytes
    guard idBytes + book > room.bytes else { return }
    throw room.refusal("the book of \(name) grows until line \(line.grouped)")
  }
}
