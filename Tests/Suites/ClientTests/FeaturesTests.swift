import TestSupport
import Testing

@testable import RialtoClient
@testable import Wire

/// Feature negotiation between a client and a node of different releases.
@Suite(.takesTurns) struct FeaturesTests {
  private struct Meeting {
    var typesToNode: [UInt8] = []
    var typesToClient: [UInt8] = []
    /// As the other side sees them.
    var client: Features?
    var node: Features?
    var isEstablished = false
    var refusal: Refusal?
  }

  /// - Parameter features: the node announces these instead of its own.
  private func meet(
    client: [UInt8] = Hello.newNonce(), node: [UInt8] = Hello.newNonce(), features: Features? = nil
  ) throws -> Meeting {
    var client = Handshake.client(clusterID: nil, account: 1, name: "c", nonce: client, signatures: ScriptedNode.key)
    var node = Handshake.responder(
      clusterID: ScriptedNode.clusterID, boot: 1, listenAddress: nil, welcome: ScriptedNode.welcome, nonce: node,
      signatures: ScriptedNode.key, admits: { _ in true })
    client.extraFeatures = .reroutes
    var (meeting, ofClient, ofNode) = (Meeting(), client.start(), node.start())
    // One round trip.
    for case .send(let type, let body) in ofClient {
      ofNode += body.withUnsafeBytes { node.receive(type: type, body: $0) }
    }
    for case .send(let type, let body) in ofNode {
      meeting.typesToClient.append(type)
      let sent = type == Features.frameType ? features?.bytes ?? body : body
      if type == Features.frameType { meeting.node = try Features(bytes: sent) }
      ofClient += sent.withUnsafeBytes { client.receive(type: type, body: $0) }
    }
    for case .established in ofClient { meeting.isEstablished = true }
    for case .refuse(let refusal) in ofClient + ofNode { meeting.refusal = refusal }
    for case .send(let type, let body) in ofClient {
      meeting.typesToNode.append(type)
      if type == Request.Kind.features.rawValue { meeting.client = try Features(bytes: body) }
    }
    return meeting
  }

  /// Release 0.7.0 tests the bits 2, 16, 17 and 18, and both halves of the nonce's mark.
  @Test func bothSidesNameTheirFeaturesWithinTheHandshakesRoundTrip() throws {
    let meeting = try meet()
    #expect(meeting.typesToNode == [1, 5] && meeting.typesToClient == [1, 2, 3, 5])
    #expect(meeting.client?.rawValue == 0xb_0004 && meeting.node?.rawValue == 0xf_0000)
    #expect(Hello.newNonce().starts(with: "rialto.2features".utf8))
  }

  @Test(arguments: ["", "rialto.2"]) func aSideThatAnnouncesNoFeaturesIsRefused(_ mark: String) throws {
    let nonce = Array((Array(mark.utf8) + (0..<32)).prefix(32))
    let (oldClient, oldNode) = (try meet(client: nonce), try meet(node: nonce))
    #expect(oldClient.refusal == .oldClient && oldClient.typesToClient.isEmpty)
    #expect(oldNode.refusal == .oldNode && !oldNode.isEstablished)
  }

  @Test func aClientNeedsVersion7OfItsNodeAndIgnoresUnknownBits() throws {
    let old = try meet(features: Features(rawValue: 0x1_fffb))
    #expect(old.refusal == .oldNode && !old.isEstablished)
    #expect(try meet(features: Features(rawValue: 0x7_fffb | 1 << 60)).isEstablished)
  }

  @Test func queriesKeepTheirEnvelopes() {
    let cases: [(Query, [UInt8])] = [
      (.leave, [0]), (.slowSyncs(milliseconds: 300), [0, 0, 0xac, 2]), (.paidOut, [245]),
      (.damage(LogFault(.dropEntry, run: 3, seed: 4)), [0, 2, 3, 4]), (.olderHistory([7]), [246, 7]),
      (.export([7]), [247, 7]), (.backup(slice: 7), [248, 7]), (.keys([7]), [249, 7]), (.candidate, [250]),
      (.money(.audit(after: nil)), [251, 5, 0]), (.briefStatus, [252]), (.readModel(.piece(offset: 7)), [253, 2, 7]),
      (.members([7]), [254, 7]), (.history(.holdings), [255, 5]), (.comparison([1]), [1]),
      (.unreadable([255, 99], .unknown(field: "history query", value: 99)), [255, 99]),
    ]
    for (query, content) in cases {
      let bytes: [UInt8] = [12, UInt8(content.count)] + content
      #expect(query.bytes == bytes && (try? Query(bytes: bytes)) == query)
    }
  }

  @Test func progressKeepsItsBytes() throws {
    let progress = NodeProgress(finalEntries: 300, behindEntries: 2, restingOrders: 3, isLocked: true)
    #expect(try Query.progress.bytes == [17] && Query(bytes: [17]) == .progress)
    #expect(try progress.bytes == [0xac, 2, 2, 3, 1] && NodeProgress(bytes: progress.bytes) == progress)
  }

  @Test func aClientSkipsFramesAndAnswersThatItDoesNotKnow() async throws {
    try await withClient(script: { request, connection in
      connection.send(bytes: .frame(type: 0x5f, body: [1, 2, 3]))
      if case .query(let number, _) = request { connection.send(bytes: .frame(type: 0x43, body: [UInt8(number), 99])) }
      guard case .subscribe(let asked) = request else { return }
      connection.send(.answer(request: asked.request, .subscribed))
      connection.send(bytes: .frame(type: 0x43, body: [UInt8(asked.request), 99, 1]))
      connection.send(.answer(request: asked.request, .record(TapeUpdate(through: 5).bytes)))
    }) { client, _ in
      await #expect(throws: ClientError.mismatchedAnswer) { try await client.status() }
      var tape = try await client.tape().makeAsyncIterator()
      #expect(try await tape.next()?.through == 5)
    }
  }
}
