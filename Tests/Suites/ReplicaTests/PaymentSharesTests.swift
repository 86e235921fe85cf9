import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// A node logs no payment that exceeds its account's quota of transfer ids.
@Suite(.takesTurns) struct PaymentSharesTests {
  private let cluster: VirtualCluster
  private let payer = AccountID(7)

  init() throws {
    cluster = try VirtualCluster(nodes: 3, seed: 1)
    cluster.run(milliseconds: 1_000)
    #expect(cluster.settle())
    send([.account(AccountChange(account: payer, paymentsMax: 6, refusedPaymentsMax: 3))])
  }

  private func transfer(
    _ id: UInt64, _ kind: Transfer.Kind = .payment(to: AccountID(8)), of account: UInt64 = 7
  ) -> EngineCommand {
    let amount = Amount(units: kind == .deposit ? 100 : 1)
    return .transfer(Transfer(kind, amount, Asset("USD")!, account: AccountID(account), id: TransferID(id)))
  }

  /// - Returns: the refusals.
  @discardableResult private func send(_ commands: [EngineCommand], to node: Int = 0) -> [RefusalReason] {
    let before = cluster.nodes[node].refused.count
    cluster.submit(commands, to: node)
    #expect(cluster.settle())
    return Array(cluster.nodes[node].refused[before...])
  }

  private var used: [Int] {
    let usage = cluster.nodes[2].replica.withFinalBook { $0.usage(of: payer) }
    return [usage.payments, usage.refusedPayments]
  }

  @Test func oneRequestCannotExceedTheShareAndItsOtherCommandsPass() {
    let refusals = send((1...5).map { transfer($0) } + [transfer(3), transfer(1, of: 9)])
    #expect(refusals == [.tooManyRefusedPayments(payer), .tooManyRefusedPayments(payer)] && used == [3, 3])
    #expect(cluster.nodes[2].replica.withFinalBook { $0.usage(of: AccountID(9)) }.payments == 1)
  }

  @Test func oneBalanceCoversOnlySoManyPaymentsOfARequest() {
    send([.account(AccountChange(account: payer, paymentsMax: 1_000)), transfer(1, .deposit)])
    #expect(send((1...110).map { transfer($0) }).count == 7 && used == [103, 3])
  }

  @Test func anotherNodeKnowsTheCountAndTakesResends() {
    send((1...3).map { transfer($0) })
    #expect(send([transfer(4)], to: 1) == [.tooManyRefusedPayments(payer)])
    #expect(send([transfer(2)], to: 1) == [] && used == [3, 3])
  }

  @Test func coveredPaymentsPassUntilAllIDsAreUsed() {
    send((1...3).map { transfer($0) })
    #expect(send([transfer(1, .deposit), transfer(4)]) == [])
    #expect(send((5...7).map { transfer($0) } + [transfer(2, .withdrawal)]) == [.tooManyPayments(payer)])
    #expect(used == [6, 3])
    send([.account(AccountChange(account: payer, paymentsMax: 7))])
    #expect(send([transfer(7)]) == [] && used == [7, 3])
  }
}
