import RialtoClient
import TestSupport
import Testing

@testable import Gateway
@testable import Reports

/// The data that the web page draws: books, links and the join mutex.
@Suite(.takesTurns) struct ClusterPictureTests {
  /// Connected nodes under load: each was read at another moment.
  private func side(_ numbers: [UInt64], newest: UInt64, history: UInt8 = 0) -> [ClusterReport.Node] {
    numbers.map { number in
      var node = ClusterReportTests.node("n\(number)", newest, history: history)
      node.reading?.status.nodeID = "id\(number)"
      node.reading?.status.vector = [number]
      node.reading?.status.tentative = 1
      node.reading?.status.bookHash = "book \(number)"
      node.reading?.status.peers = numbers.filter { $0 != number }.map {
        PeerStatus(origin: UInt32($0), name: "n\($0)", address: "", connected: true)
      }
      return node
    }
  }

  private func groups(_ nodes: [ClusterReport.Node]) -> [Int?] {
    ClusterReport(nodes, home: nil, isDemo: false).nodes.map(\.bookGroup)
  }

  private func json(_ nodes: [ClusterReport.Node]) -> String {
    ClusterReport(nodes, home: nil, isDemo: false).json.text
  }

  @Test func connectedNodesFollowOneBookUnlessOneIsBehindOrDiffers() {
    let two = Array(side([1, 2, 3], newest: 20).prefix(2))
    #expect(groups(two + side([3], newest: 21)) == [0, 0, 0])
    #expect(groups(two + side([3], newest: 9)) == [0, 0, 1])
    #expect(groups(two + side([3], newest: 20, history: 1)) == [0, 0, 1])
  }

  @Test func aCutSplitsBooksThatHaveChanged() {
    #expect(groups(side([1, 2], newest: 9) + side([3, 4, 5], newest: 20)) == [1, 1, 0, 0, 0])
    var halves = side([1, 2], newest: 20) + side([3, 4], newest: 20)
    #expect(groups(halves) == [0, 0, 1, 1])
    for index in halves.indices { halves[index].reading?.status.bookHash = "idle" }
    #expect(groups(halves) == [0, 0, 0, 0])
  }

  @Test func aNodeThatIsSilentOrRebuildsFollowsNoBook() {
    var nodes = side([1, 2], newest: 20) + [ClusterReport.Node(name: "n3", state: .down)]
    nodes[0].reading?.status.health = "rebuilding"
    #expect(groups(nodes) == [nil, 0, nil])
  }

  @Test func onlyGossipLinksAreListed() {
    var nodes = side([1, 2, 3], newest: 20)
    nodes[0].reading?.status.peers[1].gossips = true
    #expect(json(nodes).contains(#""gossips_to":["n3"]"#))
  }

  @Test func theJoinMutexNeedsTheVotesOfAMajority() {
    var nodes = side([1, 2, 3, 4], newest: 20)
    nodes[0].reading?.status.joinMutex.holder = "id4"
    #expect(json(nodes).contains(#""holder":null"#))
    nodes[1].reading?.status.joinMutex.holder = "id4"
    #expect(json(nodes).contains(#""holder":"n4""#))
  }
}
