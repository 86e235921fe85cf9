import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Wire

/// A node that joined from a snapshot asks other members for what came before it.
extension NodeServer {
  /// By this a node knows another one that asks for a client, and does not pass the question on.
  private static let askerName = "node asking for a client"
  private static let connectMilliseconds: Int64 = 1_000
  static let answerMilliseconds: Int64 = 2_000
  /// Questions that are under way at once.
  private static let questionsMax = 64

  /// Answers with what another member says, or with what is here if none knows more.
  func askOthers(_ request: ClientRead, _ ask: @escaping ClientRead.Ask, otherwise here: ClientAnswer) {
    askOthers(request, ask) { request, _, _ in
      if request.session.name == Self.askerName {
        request.refuse(.notFound, "this node joined from a snapshot, too")
      } else {
        request.answer(here)
      }
    }
  }

  /// Answers with what the first member says that knows.
  /// - Parameter otherwise: answers if none does; gets those that cannot tell, and those that could not be asked.
  func askOthers(
    _ request: ClientRead, _ ask: @escaping ClientRead.Ask,
    otherwise: @escaping (ClientRead, [String], [String]) -> Void
  ) {
    guard request.session.name != Self.askerName else { return otherwise(request, [], []) }
    guard clients.questions < Self.questionsMax else {
      return request.refuse(.busy, "\(Self.questionsMax) questions about older history wait for other members already")
    }
    let (id, number) = (request.session.id, request.number)
    askOthers(for: request.session.account, ask) { [self] found, asked, silent in
      guard let session = clients.sessions[id] else { return }
      let request = ClientRead(session: session, number: number)
      if let found { request.answer(found) } else { otherwise(request, asked, silent) }
    }
  }

  /// Asks one member after the other until one knows.
  /// - Parameter then: takes its answer, the members that cannot tell, and those that could not be asked.
  func askOthers<Value: Sendable>(
    for account: AccountID, answerMilliseconds: Int64 = NodeServer.answerMilliseconds,
    _ ask: @escaping @Sendable (RialtoClient) async throws -> Value?,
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
            timeoutMilliseconds: Self.connectMilliseconds, requestTimeoutMilliseconds: answerMilliseconds,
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
