import DequeModule
import OrderBook
import Primitives

/// One account's commands that wait in a `FairQueue`, in the order in which they leave.
///
/// That is their order of arrival, except that `letCancelsPass` moves cancels and cancel-afters to the front. Those of
/// a block pass nothing.
struct AccountQueue {
  struct Request {
    /// Counts arrivals. The pieces of a request have the same number.
    let number: UInt64
    let arrivedMicroseconds: UInt64
    var submission: Submission

    /// Ascends in order of arrival, also among the pieces of a request.
    var key: UInt128 { UInt128(number) << 64 | UInt128(submission.firstRequest) }

    /// Some consecutive commands of this request.
    fileprivate func piece(_ range: Range<Int>) -> Request {
      var piece = self
      if range.count < submission.commands.count { piece.submission.commands = Array(submission.commands[range]) }
      piece.submission.firstRequest += UInt64(range.lowerBound)
      return piece
    }
  }

  private(set) var requests: Deque<Request> = []
  private(set) var commands = 0
  /// The new orders among them. The order of a replacement adds none to the book, and does not count.
  private(set) var orders = 0
  /// The first requests and commands that `letCancelsPass` has found to need no matching.
  private var front = (requests: 0, commands: 0)
  /// `letCancelsPass` has seen this many requests behind those, and they mention these orders. After one of them has
  /// left, the set may have too many.
  private var seen: (requests: Int, orders: Set<OrderReference>, isStale: Bool) = (0, [], false)
  /// The commands that need no matching.
  private var cheapCommands = 0

  mutating func append(_ request: Request) {
    requests.append(request)
    count(request, 1)
  }

  private mutating func count(_ request: Request, _ sign: Int) {
    commands += sign * request.submission.commands.count
    for command in request.submission.commands {
      if !command.needsMatching { cheapCommands += sign }
      if command.isOrder { orders += sign } else if command.isReplacement { orders -= sign }
    }
  }

  /// The size of the first request, if it is an admin's block.
  var adminBlockCommands: Int? {
    !requests.isEmpty && requests[0].submission.block == .ofAdmin ? requests[0].submission.commands.count : nil
  }

  /// The first `count` commands, plus the remainder of a group.
  func runs(of count: Int) -> [ArraySlice<EngineCommand>] {
    var (runs, left): ([ArraySlice<EngineCommand>], Int) = ([], count)
    for request in requests {
      guard left > 0 else { break }
      let all = request.submission.commands
      runs.append(all.count <= left ? all[...] : all[..<(left + all[left - 1].followers)])
      left -= runs[runs.count - 1].count
    }
    return runs
  }

  /// Removes the first request, or its first `count` commands.
  mutating func removeFirst(atMost count: Int) -> Request {
    let first = requests[0].piece(0..<min(count, requests[0].submission.commands.count))
    let isWhole = count >= requests[0].submission.commands.count
    if isWhole {
      requests.removeFirst()
    } else {
      requests[0].submission.commands.removeFirst(count)
      requests[0].submission.firstRequest += UInt64(count)
    }
    self.count(first, -1)
    if front.requests > 0 {
      front = (front.requests - (isWhole ? 1 : 0), front.commands - first.submission.commands.count)
    } else if seen.requests > 0 {
      (seen.requests, seen.isStale) = (seen.requests - (isWhole ? 1 : 0), true)
      if seen.requests == 0 || seen.orders.count > 2 * commands { seen = (0, [], false) }
    }
    return first
  }

  /// Removes the requests that meet a condition.
  mutating func remove(where isMeant: (Request) -> Bool) -> [Request] {
    let removed = Array(requests.lazy.filter(isMeant))
    guard !removed.isEmpty else { return [] }
    let kept = requests[..<front.requests].filter { !isMeant($0) }
    (front, seen) = ((kept.count, kept.reduce(0) { $0 + $1.submission.commands.count }), (0, [], false))
    requests.removeAll(where: isMeant)
    for request in removed { count(request, -1) }
    return removed
  }

  /// When the oldest request that may hold an order arrived.
  var oldestMicroseconds: UInt64? {
    front.requests < requests.count ? requests[front.requests].arrivedMicroseconds : nil
  }

  /// Removes the orders, lists and replacements that arrived by this time. Other commands stay, and so does an
  /// admin's block, whose orders may be those of other accounts.
  mutating func removeOrders(arrivedBy time: UInt64) -> [Request] {
    var (kept, removed): ([Request], [Request]) = ([], [])
    while let request = requests.first, kept.count < front.requests || request.arrivedMicroseconds <= time {
      requests.removeFirst()
      let all = request.submission.commands
      var start = 0
      while start < all.count {
        let end = all[start...].firstIndex { $0.placesOrder != all[start].placesOrder } ?? all.count
        if all[start].placesOrder, request.submission.block != .ofAdmin {
          removed.append(request.piece(start..<end))
        } else {
          kept.append(request.piece(start..<end))
        }
        start = end
      }
    }
    requests.prepend(contentsOf: kept)
    for request in removed { count(request, -1) }
    if !removed.isEmpty { seen = (0, [], false) }
    return removed
  }

  /// Moves each cancel-after, and each cancel of an order that no earlier command places, names or replaces, ahead of
  /// the orders.
  /// - Parameter lookingAgain: also moves the commands that had to wait for one that has left since.
  /// - Returns: how many commands now come before the first one that needs matching.
  /// - Complexity: O(commands that have arrived since the last call); O(commands) to look again.
  mutating func letCancelsPass(lookingAgain: Bool) -> Int {
    guard cheapCommands > front.commands else { return front.commands }
    if lookingAgain, seen.isStale { seen = (0, [], false) }
    let unseen = Array(requests[(front.requests + seen.requests)...])
    requests.removeLast(unseen.count)
    var passing: [Request] = []
    for request in unseen {
      let all = request.submission.commands
      var (start, runPasses) = (0, false)
      func endRun(at end: Int) {
        guard end > start else { return }
        if runPasses { passing.append(request.piece(start..<end)) } else { keep(request.piece(start..<end)) }
        start = end
      }
      for (index, command) in all.enumerated() {
        let isFirst = seen.requests == 0 && (runPasses || index == 0)
        let passes = isFirst && !command.needsMatching || request.submission.block == nil && mayPass(command)
        if passes != runPasses { endRun(at: index) }
        runPasses = passes
        if !passes { command.forEachMentionedOrder { seen.orders.insert($0) } }
      }
      endRun(at: all.count)
    }
    requests.insert(contentsOf: passing, at: front.requests)
    front = (front.requests + passing.count, passing.reduce(front.commands) { $0 + $1.submission.commands.count })
    return front.commands
  }

  private mutating func keep(_ request: Request) {
    requests.append(request)
    seen.requests += 1
  }

  private func mayPass(_ command: EngineCommand) -> Bool {
    switch command {
    case .cancel(let cancel): !seen.orders.contains(cancel.target)
    case .cancelAfter: true
    default: false
    }
  }
}

extension EngineCommand {
  /// Whether it can make the book match orders, which is the only work that can be expensive again and again.
  var needsMatching: Bool { if case .amend = self { true } else { placesOrder } }

  /// Whether it is an order, or another entry of an order's group.
  package var placesOrder: Bool { if case .list = self { true } else { isOrder || isReplacement } }

  fileprivate func forEachMentionedOrder(_ visit: (OrderReference) -> Void) {
    switch self {
    case .order(let order): if !order.clientOrderID.isNone { visit(.client(order.clientOrderID)) }
    case .list(let list): if !list.clientID.isNone { visit(.client(list.clientID)) }
    case .replace(let replacement): visit(replacement.cancel.target)
    case .amend(let amend): if amend.renames { visit(.client(amend.newClientOrderID)) }
    default: break
    }
  }
}
