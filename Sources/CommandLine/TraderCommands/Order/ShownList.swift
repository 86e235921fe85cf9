import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

/// An order list with its orders, as the commands print it.
struct ShownList {
  let dot: Dot
  let kind: ListKind
  private(set) var clientID: ClientOrderID
  /// The list's orders that the node has.
  private(set) var orders: [ShownOrder] = []

  init(dot: Dot, kind: ListKind, clientID: ClientOrderID) {
    (self.dot, self.kind, self.clientID) = (dot, kind, clientID)
  }

  /// The list of an order; nil if it is in none.
  init?(of order: OrderDetail) {
    guard let kind = order.protection.listKind else { return nil }
    self.init(dot: order.list, kind: kind, clientID: order.listClientID)
  }

  mutating func readOrders(at client: RialtoClient, _ level: ReadLevel) async throws {
    for role in kind.roles {
      guard let order = try await ask(for: .dot(role.order(of: dot)), at: client, level).order else { continue }
      orders.append(ShownOrder(order, nil))
      if clientID.isNone { clientID = order.listClientID }
    }
  }

  mutating func lookUpRates(in instrument: Instrument?, at client: RialtoClient) async {
    for index in orders.indices { orders[index] = await ShownOrder(orders[index].detail, instrument, at: client) }
  }

  private var isDone: Bool { orders.allSatisfy(\.detail.status.isTerminal) }
  private var isFinal: Bool { orders.allSatisfy(\.detail.isFinal) }

  /// `2-7 (oco)`
  var name: String { "\(dot) (\(kind)\(clientID.isNone ? "" : ", client id \(clientID)"))" }

  func orderLines(withFills: Bool) -> [String] {
    orders.flatMap { order in
      ["  \(order.headline): \(order.summary)"] + (withFills ? order.fillLines.map { "  " + $0 } : [])
    }
  }

  var lines: [String] {
    ["list \(name)  \(isDone ? "done" : "open"), \(isFinal ? "final" : "tentative")"] + orderLines(withFills: true)
  }

  var json: JSONLine {
    JSONLine([
      "list": dot.description, "kind": kind.description, "client_id": clientID.isNone ? nil : clientID.description,
      "done": isDone, "final": isFinal, "orders": orders.map(\.json),
    ])
  }
}

/// The result of looking up an order or an order list at a node. A list is represented by one of its orders.
package struct OrderAnswer {
  var order: OrderDetail?
  /// The reference names the list of `order`.
  var isList = false
  /// Nothing was found, but the key may not look for lists, or the node cannot describe the order.
  var mayBeList = false
  /// No list that the book has taken has this client id. A rejected one may.
  var isListUnseen = false
  /// Why the order or list may exist although nothing was found.
  package var doubt: String?
  var text = ""

  /// The id of what was asked for.
  package var dot: Dot? { order.map { isList ? $0.list : $0.dot } }

  /// If nothing was found, asks again once a majority has confirmed that the node is current, or else sets `doubt`.
  package mutating func confirm(
    _ reference: OrderReference, at client: RialtoClient, _ level: ReadLevel = .tentative
  ) async throws {
    guard order == nil, doubt == nil else { return }
    doubt = try await client.doubt(askingMajority: true)
    if doubt == nil { self = try await askForOrderOrList(reference, at: client, level) }
  }

  package func explained() -> any Error {
    if let doubt { return CommandError.unconfirmedAbsence(because: doubt) }
    let lists = isListUnseen ? ". A list that was rejected or void is found only by its id" : ""
    return ExitCode.notGood("\(text); check --account, or ask the node that accepted it\(lists)")
  }
}

func ask(
  for reference: OrderReference, at client: RialtoClient, _ level: ReadLevel = .tentative
) async throws -> OrderAnswer {
  do throws(ClientError) {
    return OrderAnswer(order: try await client.order(reference, level: level))
  } catch {
    guard case .requestRefused(let refusal) = error, refusal.cause == .notFound else { throw error }
    return OrderAnswer(text: refusal.text)
  }
}

/// As `ask`, for a name that may also be a list's.
package func askForOrderOrList(
  _ reference: OrderReference, at client: RialtoClient, _ level: ReadLevel = .tentative
) async throws -> OrderAnswer {
  var answer = try await ask(for: reference, at: client, level)
  guard answer.order == nil else { return answer }
  var member: OrderDetail?
  switch reference {
  case .dot(let dot) where dot.sequence > 1:
    // A list's last order comes just before it. This also finds a list that is tentative or was refused.
    let before = Dot(origin: dot.origin, sequence: dot.sequence - 1)
    member = try await ask(for: .dot(before), at: client, level).order
    if member?.protection.list(of: before) != dot { member = nil }
  case .dot: break
  case .client(let id):
    do throws(ClientError) {
      member = try await client.openOrders(level: level).last { $0.listClientID == id }
    } catch {
      guard error.refusalCode == .wrongAccount else { throw error }
      answer.mayBeList = true
      return answer
    }
    var ended: ListDetail?
    do throws(ClientError) {
      if member == nil { ended = try await client.list(reference) }
    } catch {
      // A node whose history is too short has said so in the first answer.
      if error.refusalCode != .notFound { answer.doubt = error.cause }
    }
    if let last = ended?.orders.last {
      member = try await ask(for: .dot(last.dot), at: client, level).order
      member?.listClientID = id
    }
    answer.isListUnseen = true
  }
  return member.map { OrderAnswer(order: $0, isList: true) } ?? answer
}
