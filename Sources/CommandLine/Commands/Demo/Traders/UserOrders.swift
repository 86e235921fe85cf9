import CommandSupport
import Exporting
import Flow
import Foundation
import RialtoClient

/// Reads the open orders of the demo's users from one node.
///
/// Only a funded account can have orders, so it follows the transfers to find accounts beyond those of the `DemoBank`.
struct UserOrders {
  /// Each account takes a connection, and a query for each price that the traders visit.
  static let accountsMax = 64

  private let connect: PathDesk.Connect
  private let ignored: Set<AccountID>
  private var clients: [RialtoClient] = []
  private var transfers = ExportQuery(.transfers, .jsonl, after: ExportCursor(number: 0))
  private var hasWarned = false

  var accounts: Int { clients.count }

  /// - Parameter traders: the demo's own accounts.
  init(except traders: Set<AccountID>, _ connect: @escaping PathDesk.Connect) async throws {
    (self.connect, ignored) = (connect, traders)
    clients = try await Array(DemoBank.accounts).mapAtOnce { try await Self.open(AccountID($0), connect) }
  }

  private static func open(_ account: AccountID, _ connect: PathDesk.Connect) async throws -> RialtoClient {
    let client = try await connect(account)
    client.setUpdates(false)
    return client
  }

  /// Reads one page of new transfers. A node that cannot export them yet is asked again next time.
  mutating func findAccounts(asking admin: RialtoClient) async throws {
    struct Row: Decodable { let toAccount: UInt64? }
    guard case .page(let page) = try? ExportAnswer(bytes: await admin.record(.export(transfers.bytes))) else { return }
    let decoder = JSONDecoder()
    decoder.keyDecodingStrategy = .convertFromSnakeCase
    for line in page.text.utf8.split(separator: UInt8(ascii: "\n")) {
      guard let account = try decoder.decode(Row.self, from: Data(line)).toAccount.map({ AccountID($0) }),
        !ignored.contains(account), !clients.contains(where: { $0.account == account })
      else { continue }
      if clients.count < Self.accountsMax {
        clients.append(try await Self.open(account, connect))
      } else if !exchange(&hasWarned, with: true) {
        DemoNarrator.say(
          "the demo watches the stops of \(Self.accountsMax) accounts; those of account \(account) and of accounts "
            + "funded later may fill far from their price")
      }
    }
    (transfers.after, transfers.mark) = (page.last, page.mark)
  }

  func read() async throws -> [OrderDetail] {
    Array(try await clients.mapAtOnce { try await $0.openOrders() }.joined())
  }
}

extension OrderDetail {
  /// Whether the order is in the book now, and can be filled at its price.
  var isResting: Bool { !isWaiting && !isHeld }

  /// Nil if no price has to be visited for this order. A plain limit order fills at its own price on the way to any
  /// other, but one in a list releases or cancels stops.
  var trigger: PathWalk.Trigger? {
    if isResting { return list.isNone ? nil : side == .sell ? .atOrAbove(priceTicks) : .atOrBelow(priceTicks) }
    if isHeld { return nil }
    if protection.isTrailing, extremeTicks > 0 { return .trailing(side, protection, extreme: extremeTicks) }
    return protection.waitsForRise(side) ? .atOrAbove(stopPriceTicks) : .atOrBelow(stopPriceTicks)
  }
}
