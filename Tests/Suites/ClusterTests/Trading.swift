import Foundation
import OrderBook
import Primitives
import RialtoClient
import Synchronization
import Testing

extension RialtoClient {
  /// Submits one command and expects it to be taken. A node that has just started may want a moment.
  @discardableResult
  func accepted(_ command: EngineCommand, after: Stamp = .zero) async throws -> Acceptance {
    try await eventually("the node takes orders") {
      switch try await self.submit([command], after: after)[0] {
      case .accepted(let acceptance): return acceptance
      case .refused(let refusal) where refusal.cause == .notReady: return nil
      case .refused(let refusal): throw refusal
      case .unknown(let error): throw error
      }
    }
  }

  /// Submits a list and expects it to be taken.
  func accepted(_ list: OrderList) async throws -> Acceptance {
    try await eventually("the node takes lists") {
      switch try await self.submit(list) {
      case .accepted(let acceptance): return acceptance
      case .refused(let refusal) where refusal.cause == .notReady: return nil
      case .refused(let refusal): throw refusal
      case .unknown(let error): throw error
      }
    }
  }

  /// Waits until the order is in this state.
  @discardableResult
  func order(_ dot: Dot, is status: OrderStatus) async throws -> OrderDetail {
    try await eventually("order \(dot) is \(status)") { () -> OrderDetail? in
      do {
        let detail = try await self.orderIfAny(.dot(dot))
        return detail?.status == status ? detail : nil
      } catch ClientError.requestRefused(let refusal) where refusal.cause == .notReady {
        return nil
      }
    }
  }

  /// Leaves the cluster. A node waits three seconds for the members' vote, which a busy machine may exceed.
  func leavePatiently() async throws {
    try await eventually("the members let the node go") {
      do {
        try await self.leaveCluster()
        return true
      } catch ClientError.requestRefused(let refusal) where "\(refusal)".contains("no majority lets this node go;") {
        return false
      }
    }
  }

  /// None while a node that has started without a log is no member.
  func instrumentsIfReady() async throws -> [InstrumentRecord] {
    do {
      return try await instruments()
    } catch ClientError.requestRefused(let refusal) where refusal.cause == .notReady {
      return []
    }
  }

  /// Nil if it is not known (yet).
  func orderIfAny(_ reference: OrderReference) async throws -> OrderDetail? {
    do {
      return try await order(reference)
    } catch ClientError.requestRefused(let refusal) where refusal.cause == .notFound {
      return nil
    }
  }
}

func nowMilliseconds() -> UInt64 { UInt64(Date().timeIntervalSince1970 * 1000) }

extension EngineCommand {
  static func limit(
    _ instrument: Dot, _ side: Side, _ price: Int64, _ quantity: Int64, account: UInt64 = 1,
    id: ClientOrderID = .none, timeInForce: TimeInForce = .goodTillCancel
  ) -> EngineCommand {
    .order(
      Order(
        instrument: instrument, account: AccountID(account), side: side, timeInForce: timeInForce, priceTicks: price,
        quantityLots: quantity, clientOrderID: id, clientTimeMilliseconds: id.isNone ? 0 : nowMilliseconds()))
  }

  static func cancel(_ acceptance: Acceptance, account: UInt64 = 1) -> EngineCommand {
    .cancel(
      Cancel(account: AccountID(account), target: .dot(acceptance.dot), targetStamp: acceptance.stamp))
  }
}

extension OrderList {
  /// Sells 5 lots at 110, or at the market once a trade is at 90 or below.
  static func protecting(_ instrument: Dot, account: UInt64 = 1, id: String? = nil) -> OrderList {
    var list = OrderList.oco(
      Order(
        instrument: instrument, account: AccountID(account), side: .sell, priceTicks: 110, quantityLots: 5,
        postOnly: true),
      Order(
        instrument: instrument, account: AccountID(account), side: .sell, type: .stop, priceTicks: 0, quantityLots: 5,
        stopPriceTicks: 90))
    if let id { (list.clientID, list.clientTimeMilliseconds) = (ClientOrderID(id)!, nowMilliseconds()) }
    return list
  }
}

/// A seeded flow of buys and sells around one price, with some cancels.
struct TestFlow {
  private var generator: SeededGenerator
  private let instrument: Dot
  private let account: UInt64
  private var nextID: UInt64
  private(set) var acceptances: [(id: UInt64, acceptance: Acceptance)] = []

  init(_ instrument: Dot, account: UInt64 = 1, seed: UInt64) {
    generator = SeededGenerator(seed: seed)
    self.instrument = instrument
    self.account = account
    nextID = seed * 1_000_000 + 1
  }

  /// One order, of a client order id that no other flow uses.
  mutating func order() -> (id: UInt64, command: EngineCommand) {
    let id = nextID
    nextID += 1
    let price = 1_000 + Int64(generator.pick(0...20))
    let command = EngineCommand.limit(
      instrument, generator.chance(1, of: 2) ? .buy : .sell, price, Int64(generator.pick(1...9)), account: account,
      id: ClientOrderID(id))
    return (id, command)
  }

  /// Submits `count` orders in small groups; a quarter as many cancels come in between.
  mutating func run(_ count: Int, to client: RialtoClient) async throws {
    var left = count
    while left > 0 {
      let group = (0..<min(left, generator.pick(1...8))).map { _ in order() }
      left -= group.count
      let outcomes = try await client.submit(group.map(\.command))
      for (outcome, order) in zip(outcomes, group) {
        switch outcome {
        case .accepted(let acceptance): acceptances.append((order.id, acceptance))
        // A node that has just started takes nothing before it has heard from the others.
        case .refused(let refusal) where refusal.cause == .notReady:
          acceptances.append((order.id, try await client.accepted(order.command)))
        case .refused, .unknown: Issue.record("not accepted: \(outcome)")
        }
      }
      if generator.chance(1, of: 2), !acceptances.isEmpty {
        let target = acceptances[Int(generator.below(UInt64(acceptances.count)))].acceptance
        try await client.accepted(.cancel(target, account: account))
      }
    }
  }
}

/// Records the updates that a client receives, in order.
final class UpdateRecorder: Sendable {
  private let updates = Mutex<[OrderUpdate]>([])

  var record: @Sendable ([OrderUpdate]) -> Void {
    { new in self.updates.withLock { $0 += new } }
  }

  func all(of entry: Dot) -> [OrderUpdate] { updates.withLock { $0.filter { $0.entry == entry } } }

  /// Waits until the newest update of an entry is a rejection for this reason. An entry that comes before its target
  /// may be rejected for another one first.
  @discardableResult
  func rejection(of entry: Dot, for reason: RejectCause) async throws -> OrderUpdate {
    do {
      return try await eventually("rejection of \(entry): \(reason)") {
        let last = self.all(of: entry).last
        return last?.rejectCause == reason ? last : nil
      }
    } catch let error as TimedOut {
      throw TimedOut(description: "\(error.description); told: \(all(of: entry))")
    }
  }

  /// Waits until the newest update of an entry says so.
  @discardableResult
  func last(of entry: Dot, is state: EntryState) async throws -> OrderUpdate {
    do {
      return try await eventually("update of \(entry): \(state)") {
        let last = self.all(of: entry).last
        return last?.state == state ? last : nil
      }
    } catch let error as TimedOut {
      throw TimedOut(description: "\(error.description); told: \(all(of: entry).map(\.state))")
    }
  }
}
