import Flow
import RialtoClient

/// The source of a `FlowDriver`'s operations: a random flow or a list.
///
/// A copy that is made before the first call of `next` is independent of the original. After that call, only one owner
/// may advance a random source.
package struct FlowSource: @unchecked Sendable, IteratorProtocol {
  private enum Kind: Sendable {
    case random(RandomFlow)
    case list(ContiguousArray<FlowOperation>, next: Int)
  }
  private var kind: Kind
  private var random: RandomFlowIterator?
  private var left: Int
  /// Operations that come before the others, and do not count among them.
  private var opening: ArraySlice<FlowOperation> = []
  /// Rows of a file that cancel an order which no row before them places.
  private var strangers: Set<Int> = []
  /// Whether the operation that `next` gave last cancels such an order: one from before the flow, or none at all.
  private(set) var namesStranger = false

  /// An endless flow, or its first `count` operations.
  package init(_ flow: RandomFlow, count: Int? = nil) {
    kind = .random(flow)
    left = count ?? .max
  }

  /// A file's operations, or the first `count` of them.
  package init(_ operations: ContiguousArray<FlowOperation>, count: Int? = nil) {
    kind = .list(operations, next: 0)
    left = min(operations.count, count ?? .max)
  }

  /// Lets a random flow begin with deposits that cover its orders, if the instrument is funded. A file has its own.
  package mutating func fund(_ instrument: Instrument, besides account: AccountID) {
    guard case .random(let flow) = kind else { return }
    opening = flow.configuration.deposits(for: instrument, besides: account)[...]
  }

  /// The accounts that the flow acts for, each once: those that operations name or, where one names none, `account`.
  package func accounts(besides account: AccountID) -> [AccountID] {
    switch kind {
    case .random(let flow):
      let named = flow.configuration.accounts
      return named.isEmpty ? [account] : named
    case .list(let operations, _):
      var found: [AccountID] = []
      var known: Set<AccountID> = []
      for operation in operations where !operation.kind.isAdministrative {
        if known.insert(operation.account ?? account).inserted { found.append(operation.account ?? account) }
      }
      return found.isEmpty ? [account] : found
    }
  }

  /// The columns that a file of the first `count` operations needs.
  package func columns(ofFirst count: Int) -> FlowColumns {
    var columns = opening.reduce(into: FlowColumns()) { $0.formUnion($1.columns) }
    if case .random(let flow) = kind, flow.configuration.mix == .basic { return columns }
    var probe = self
    probe.opening = []
    var most: FlowColumns = [.all, .ledger, .feeRounding, .controls, .trail]
    if case .random(let flow) = kind { most = flow.configuration.mix == .all ? .all : [.all, .trail] }
    var seen = 0
    while seen < count, !columns.isSuperset(of: most), let operation = probe.next() {
      columns.formUnion(operation.columns)
      seen += 1
    }
    return columns
  }

  var isRandom: Bool { if case .random = kind { true } else { false } }

  /// How many operations `next` will still give; nil if there is no end.
  var remaining: Int? {
    if case .list(let operations, let next) = kind { return min(left, operations.count - next) }
    return left == .max ? nil : left + opening.count
  }

  /// Looks through a file for `namesStranger`. A random flow cancels only what it has placed.
  mutating func findStrangers(besides account: AccountID) {
    guard case .list(let operations, let first) = kind, operations.contains(where: { $0.kind == .cancel }) else {
      return
    }
    var placed: [AccountID: Set<UInt64>] = [:]
    for index in first..<min(operations.count, first + min(left, operations.count)) {
      let operation = operations[index]
      if operation.kind.isOrder {
        placed[operation.account ?? account, default: []].insert(operation.id)
      } else if operation.kind.isList {
        placed[operation.account ?? account, default: []].formUnion(operation.orders.map(\.id) + [operation.id])
      } else if operation.kind == .cancel, placed[operation.account ?? account]?.contains(operation.id) != true {
        strangers.insert(index)
      }
    }
  }

  /// Takes the next operation of a file or of the opening deposits, if it passes the test.
  mutating func next(if isWanted: (FlowOperation) -> Bool) -> FlowOperation? {
    var upcoming = opening.first
    if upcoming == nil, left > 0, case .list(let operations, let next) = kind { upcoming = operations[next] }
    guard let upcoming, isWanted(upcoming) else { return nil }
    return next()
  }

  package mutating func next() -> FlowOperation? {
    if !opening.isEmpty { return opening.removeFirst() }
    guard left > 0 else { return nil }
    left -= 1
    if let operation = random?.next() { return operation }
    switch kind {
    case .random(let flow):
      random = flow.makeIterator()
      return random?.next()
    case .list(let operations, let next):
      kind = .list(operations, next: next + 1)
      namesStranger = !strangers.isEmpty && strangers.contains(next)
      return operations[next]
    }
  }
}
