import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import RialtoClient

/// A shared connection moves its accounts to the next node a few at a time.
@Suite(.takesTurns, .endsIfItHangs) struct SlicedFailoverTests {
  private static let accounts = (1...UInt64(2 * MovingConnection.catchingUpMax)).map { AccountID($0) }

  private final class Accounts: @unchecked Sendable {
    private let loop = MultiThreadedEventLoopGroup.singleton.next()
    let connection: SharedConnection
    var lanes: [AccountID: AccountLane] = [:]
    var live: Set<AccountID> = []
    var resumed: Set<AccountID> = []

    init(_ addresses: [Address]) {
      connection = SharedConnection(
        to: .any { addresses }, name: "test", credential: nil, on: loop, patienceMilliseconds: 60_000, onEvent: { _ in }
      )
    }

    func onLoop<Value: Sendable>(_ body: @escaping @Sendable (Accounts) -> Value) async throws -> Value {
      try await loop.submit { body(self) }.get()
    }

    func open(_ account: AccountID) {
      lanes[account] = connection.open(account) { _ in
      } onEvent: { [self] event in
        if case .opened = event { live.insert(account) }
        if event == .resumed { resumed.insert(account) }
      }
    }

    var executor: any SerialExecutor { loop.executor }
  }

  private actor Lifecycle {
    private let accounts: Accounts
    private let executor: any SerialExecutor
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(_ accounts: Accounts) { (self.accounts, executor) = (accounts, accounts.executor) }

    func start() async throws {
      accounts.connection.start()
      try await accounts.connection.node()
    }

    func close() async { await accounts.connection.close() }
  }

  /// - Parameter catchesUp: whether it answers the subscriptions of accounts.
  private func node(catchesUp: Bool) async throws -> StandInNode {
    try await StandInNode { request, link, _ in
      if case .subscribe(let subscribe) = request { link.send(.answer(request: subscribe.request, .subscribed)) }
      guard case .followAccount(let number, let after) = request else { return false }
      link.send(.answer(request: number, .subscribed))
      guard catchesUp else { return true }
      let open = AccountUpdate.open([], isTruncated: false, trades: 0, through: .zero)
      if after == nil { link.send(.answer(request: number, .record(open.bytes))) }
      link.send(.position(subscription: number, FeedPosition(entries: 0, stamp: .zero)))
      return true
    }
  }

  private func accounts(at node: StandInNode) -> Set<AccountID> {
    var found: Set<AccountID> = []
    for case .lane(let lane, let account) in node.node.asked where lane != 0 { found.insert(account) }
    return found
  }

  @Test func accountsWithRequestsOvertakeTheIdleOnes() async throws {
    let (first, slow) = (try await node(catchesUp: true), try await node(catchesUp: false))
    let third = try await node(catchesUp: true)
    for node in [slow, third] { node.set { $0.isDead = true } }
    let (shared, all) = (Accounts([first.address, slow.address, third.address]), Self.accounts)
    let lifecycle = Lifecycle(shared)
    try await lifecycle.start()
    try await shared.onLoop { shared in for account in all { shared.open(account) } }
    try await eventually("all are live") { try await shared.onLoop { $0.live.count } == all.count }

    slow.set { $0.isDead = false }
    first.set { $0.isDead = true }
    try await eventually("the first ones move") { accounts(at: slow).count >= MovingConnection.catchingUpMax }
    let waiting = Array(Set(all).subtracting(accounts(at: slow)).prefix(2))
    try #require(waiting.count == 2)
    let client = try await shared.onLoop { shared in
      shared.lanes[waiting[0]]?.hurry()
      return shared.lanes[waiting[1]]?.client
    }
    try await client?.ping()
    try await eventually("both have moved") { accounts(at: slow).isSuperset(of: waiting) }
    #expect(accounts(at: slow).count == MovingConnection.catchingUpMax + 2)

    third.set { $0.isDead = false }
    slow.set { $0.isDead = true }
    try await eventually("all resume") { try await shared.onLoop { $0.resumed.count } == all.count }
    await lifecycle.close()
  }
}
