import NIOCore
import NIOPosix
import RialtoClient
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns, .endsIfItHangs) struct PeerQueriesTests {
  @Test func aBusyMemberIsToldFromOneThatLacksTheAnswerOrFails() async throws {
    try await withCluster(1) { cluster in
      let configuration = try await cluster.start("n1").configuration
      let peer: PeerQueries.Peer = ("n1", try cluster.address("n1"), configuration.key.publicKey)
      let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
      let answers: [(error: ClientError, isBusy: Bool)] = [
        (.requestRefused(RequestRefusal(.busy, "")), true), (.timedOut(milliseconds: 1), true),
        (.requestRefused(RequestRefusal(.notFound, "")), false), (.requestRefused(RequestRefusal(.storage, "")), false),
      ]
      for (error, isBusy) in answers {
        let promise = group.next().makePromise(of: PeerQueries.Outcome<Int>.self)
        group.next().execute {
          PeerQueries(configuration, group: group).ask([peer], as: AccountID(0)) { _ -> Int? in
            throw error
          } then: {
            promise.succeed($0)
          }
        }
        let outcome = try await promise.futureResult.get()
        #expect(outcome.wasAnyBusy == isBusy)
      }
      try await group.shutdownGracefully()
    }
  }
}
