import Foundation
import RialtoClient
import Testing

/// A customer whose private values are easy to recognise, in a cluster that has repaired damage to them.
struct PlantedCustomer: Sendable {
  static let number: UInt64 = 730_519_846_217
  static let account = AccountID(number)
  static let dollars: UInt128 = 918_273_645_546
  static let stopPrice: Int64 = 8_675_309_421
  static let orderName = "planted-order"
  static let depositName = "planted-deposit"
  static let withdrawalName = "planted-withdrawal"
  /// Only the details of a payout lock have these words.
  static let lockWords = "lacks final entries between"

  /// Each private value as text, and in the encoding of the native protocol.
  private static let secrets: [(text: String, bytes: [UInt8])] = {
    func encoded(_ write: (inout ByteWriter) -> Void) -> [UInt8] {
      var writer = ByteWriter()
      write(&writer)
      return writer.bytes
    }
    let texts = ["\(number)", "\(dollars)", "\(stopPrice)", orderName, depositName, withdrawalName, lockWords]
    return texts.map { ($0, Array($0.utf8)) } + [
      ("\(number)", encoded { $0.writeVarint(number) }),
      ("\(stopPrice)", encoded { $0.writeVarint(UInt64(stopPrice)) }),
      ("\(dollars)", encoded { $0.writeFields(Amount(whole: dollars)) }),
    ]
  }()

  /// The private values that an answer has, except for those that its request named.
  static func secrets(in answer: some Sequence<UInt8>, to request: String = "") -> Set<String> {
    let answer = Data(answer)
    return Set(secrets.filter { !request.contains($0.text) && answer.range(of: Data($0.bytes)) != nil }.map(\.text))
  }

  /// The ordinary items of account 1, which is the other customer.
  let items: MatrixItems
  /// A stop order, which no book shows.
  let stop: Dot

  /// Each kind of damage comes while the customer is the only one to have such an item.
  init(_ cluster: TestCluster, damaging node: String) async throws {
    let (client, damaged) = try await (cluster.connect("n1", account: Self.number), cluster.connect(node))
    try await eventually("the newest protocol version is adopted") {
      (try? await client.record(.adminEntries(before: nil, count: 1))) != nil
    }
    try await client.done(.transfer(Transfer(.deposit, Self.dollars, of: Self.number, id: Self.depositName)))
    _ = try await [client, damaged].quiet()
    try await damaged.repairing { try await damaged.inject(.corrupt(.bitflipBalance, seed: 1)) }
    let withdrawal = Transfer(.withdrawal, 1, of: Self.number, id: Self.withdrawalName)
    _ = try await client.outcome(of: withdrawal)
    _ = try await [client, damaged].quiet()
    try await damaged.repairing {
      // Only the damaged book pays it out again.
      try await damaged.flipID(ofTransfer: 2)
      _ = try await client.outcome(of: withdrawal)
      _ = try await [client, damaged].quiet()
    }

    var items = try await MatrixItems(cluster)
    let order = Order(
      instrument: items.market, account: Self.account, side: .buy, type: .stop, priceTicks: 0, quantityLots: 5,
      stopPriceTicks: Self.stopPrice, clientOrderID: ClientOrderID(Self.orderName)!,
      clientTimeMilliseconds: nowMilliseconds())
    stop = try await client.settled(.order(order)).dot
    _ = try await [client, damaged].quiet()
    try await damaged.repairing { _ = try await damaged.flip(.stop, seed: 1) }
    try await damaged.repairing { try await damaged.inject(.corrupt(.bitflipLog, seed: 1)) }

    try await items.addRound("only", cluster)
    self.items = items
    try await client.done(.cancelAfter(CancelAfter(account: Self.account, milliseconds: 600_000)))
    _ = try await [client, damaged].quiet()
  }
}

extension RialtoClient {
  /// Damages the id under which the node remembers a transfer, and no other.
  /// - Parameter number: from 1, in the order of the log.
  func flipID(ofTransfer number: Int) async throws {
    for seed in UInt64(0)..<100 {
      if try await flip(.transfer, seed: seed).hasSuffix("transfer \(number)") { return }
      // The same flip again mends it.
      _ = try await flip(.transfer, seed: seed)
    }
    Issue.record("the node has no transfer \(number)")
  }

  /// Damages the node, and waits until it has repaired that.
  func repairing(_ damage: () async throws -> Void) async throws {
    let before = try await briefStatus().findingsTotal
    try await inject(.pause(milliseconds: 600_000))
    try await damage()
    try await inject(.pause(milliseconds: 0))
    try await eventually("the repair") {
      let status = try await briefStatus()
      return status.findingsTotal > before && status.findingsOpen == 0 && status.health == "sound" && status.ready
    }
  }
}
