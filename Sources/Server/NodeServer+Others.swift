import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Wire

/// What this node cannot know, since it joined from a snapshot, it asks other members for: every node gives the same
/// answer.
extension NodeServer {
  /// By this a node knows another one that asks for a client, and does not pass the question on.
  private static let askerName = "node asking for a client"
  private static let connectMilliseconds: Int64 = 1_000
  private static let answerMilliseconds: Int64 = 2_000
  /// Questions that are under way at once; further ones are answered from what is here.
  private static let questionsMax = 64

  /// Whether something may be missing here that others have, and the question does not come from one of them.
  func mayAskOthers(for session: ClientSession) throws -> Bool {
    try session.name != Self.askerName && clients.questions < Self.questionsMax && disk.store.lacksHistory()
  }

  /// Whether another node asks for a client, and this one may lack it as well.
  func isAskedInVain(_ session: ClientSession) throws -> Bool {
    try session.name == Self.askerName && disk.store.lacksHistory()
  }

  func askOthers(
    for reference: OrderReference, _ session: ClientSession, _ number: UInt64, isFinal: Bool,
    otherwise here: OrderDetail?, _ missing: String
  ) {
    askOthers(session, number) { client in
      .order(try await client.order(reference, level: isFinal ? .final : .tentative))
    } otherwise: { asked, silent in
      if let here { return .order(here) }
      let others = asked.isEmpty ? "" : ", nor do \(asked.joined(separator: ", ")) know one"
      let rest = silent.isEmpty ? "" : "; \(silent.joined(separator: ", ")) did not answer: ask there"
      session.refuse(
        number, .notFound,
        "\(missing). This node joined from a snapshot and knows no order that had ended before\(others)\(rest)")
      return nil
    }
  }

  /// Answers with what the first member says that knows.
  /// - Parameters:
  ///   - ask: throws or returns nil if that member does not know either.
  ///   - otherwise: the answer if nobody does; of those that were asked, and those that could not be.
  func askOthers(
    _ session: ClientSession, _ number: UInt64, _ ask: @escaping @Sendable (RialtoClient) async throws -> ClientAnswer?,
    otherwise: @escaping ([String], [String]) -> ClientAnswer?
  ) {
    let id = session.id
    askOthers(for: session.account, ask) { [self] found, asked, silent in
      guard let session = clients.sessions[id], let answer = found ?? otherwise(asked, silent) else { return }
      session.say(.answer(request: number, answer))
    }
  }

  /// Asks one member after the other until one knows.
  /// - Parameter then: takes what it said, who was asked in vain, and who could not be asked.
  func askOthers<Value: Sendable>(
    for account: AccountID, _ ask: @escaping @Sendable (RialtoClient) async throws -> Value?,
    then: @escaping (Value?, [String], [String]) -> Void
  ) {
    clients.questions += 1
    let (cluster, group) = (cluster, group)
    let members = othersWithAddress
    let answer = loop.makePromise(of: (Value?, [String], [String]).self)
    answer.completeWithTask {
      var asked: [String] = []
      var silent: [String] = []
      for member in members {
        do {
          let client = try await RialtoClient.connect(
            to: member.address, account: account, name: Self.askerName, clusterID: cluster, group: group,
            timeoutMilliseconds: Self.connectMilliseconds, requestTimeoutMilliseconds: Self.answerMilliseconds,
            credential: member.credential)
          let found: Value?
          do {
            found = try await ask(client)
          } catch {
            await client.close()
            throw error
          }
          await client.close()
          if let found { return (found, asked, silent) }
          asked.append(member.name)
        } catch ClientError.requestRefused(let refusal) where refusal.code == .notFound {
          asked.append(member.name)
        } catch {
          silent.append("\(member.name) at \(member.address)")
        }
      }
      return (nil, asked, silent)
    }
    answer.futureResult.assumeIsolated().whenSuccess { [self] found, asked, silent in
      clients.questions -= 1
      then(found, asked, silent)
      scheduleTurn()
    }
  }

  private var othersWithAddress: [(name: String, address: Address, credential: Credential?)] {
    replica.viewValue.members.map(\.origin).filter { $0 != replica.member }.compactMap { origin in
      guard let registered = replica.registered(origin), cut(from: registered.publicKey) == nil,
        let address = replica.address(of: origin).flatMap({ Address($0) })
      else { return nil }
      return (
        registered.name, address,
        credential == nil ? nil : Credential(node: configuration.key, expected: registered.publicKey)
      )
    }
  }
}
