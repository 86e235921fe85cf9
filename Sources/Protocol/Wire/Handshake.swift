import Primitives

/// The first frames of a connection, as a state machine: frames in, actions out.
///
/// ```
/// initiator → hello                              responder → hello, proof
/// a member initiator → proof                     responder → welcome
/// ```
///
/// On a plain connection a client proves nothing, so its welcome follows the responder's proof at once. Either side may
/// end it with a refusal. After the welcome, a node and a client name their `Features`.
///
/// A proof is an Ed25519 signature over
///
/// ```
/// "rialto.handshake.1" ‖ cluster id ‖ verifier's nonce ‖ signer's nonce ‖ signer's public key ‖ verifier's role u8
/// ```
///
/// That binds the connection to a node id at its start: nobody can pass for a member without its key, nor replay an old
/// proof, since the verifier's nonce is fresh. Nor can a proof that a node gave as responder serve an impostor as
/// initiator elsewhere: each of the impostor's two hellos would have to hold the nonce that only the answer to the
/// other one reveals.
///
/// Over TLS a proof also signs the session's binding, so a relay between the two cannot let it pass. There both sides
/// add evidence to it, a client sends a proof frame of evidence alone, and the welcome begins with a reply to that: see
/// `HandshakeGate`. On a plain connection, a relay can read and alter everything after the proofs.
package struct Handshake: Sendable {
  /// A step of the handshake that the caller must perform. Steps must be performed in order.
  package enum Action: Equatable, Sendable {
    case send(type: UInt8, body: [UInt8])
    /// The handshake is over; frames that follow are not its concern. Raise the frame limit to the role's.
    case established(Established)
    /// Send it as frame `0x04`, then close.
    case refuse(Refusal)
    /// The other side has refused us; close.
    case fail(Refusal)
  }

  /// The result of a successful handshake.
  package struct Established: Equatable, Sendable {
    package typealias Peer = Hello.Sender

    package var peer: Peer
    package var clusterID: Hash256
    package var isInitiator: Bool
    /// The responder's welcome; nil at the responder.
    package var welcome: Welcome?
    /// At a client, those of its node.
    package var features: Features = []

    package init(peer: Peer, clusterID: Hash256, isInitiator: Bool, welcome: Welcome?) {
      self.peer = peer
      self.clusterID = clusterID
      self.isInitiator = isInitiator
      self.welcome = welcome
    }

    /// The peer's role.
    package var role: PeerRole { peer.role }

    package var publicKey: PublicKey? {
      if case .member(let key, _, _) = peer { key } else { nil }
    }
  }

  enum State: Equatable {
    /// Nothing was sent. Can transition to: `initiatorAwaitsHello`, `responderAwaitsHello`.
    case idle
    /// Can transition to: `initiatorAwaitsProof`, `closed`.
    case initiatorAwaitsHello
    /// Can transition to: `initiatorAwaitsWelcome`, `closed`.
    case initiatorAwaitsProof(peer: Hello)
    /// Can transition to: `clientAwaitsFeatures`, `established`, `closed`.
    case initiatorAwaitsWelcome(peer: Hello)
    /// Can transition to: `established`, `closed`.
    case clientAwaitsFeatures(Established)
    /// Can transition to: `responderAwaitsProof` (a member, or over TLS), `established`, `closed`.
    case responderAwaitsHello
    /// Can transition to: `established`, `closed`.
    case responderAwaitsProof(peer: Hello)
    /// Can transition to: `closed`.
    case established
    /// Refused, by either side; frames are ignored.
    case closed
  }

  private(set) var state = State.idle
  /// Identifies the underlying TLS session; nil on a plain connection. Set before `start`.
  package var binding: Hash256?
  /// Nil shows nothing, and lets everybody in.
  package var gate: (any HandshakeGate)?
  /// The clusters from which this side's was restored.
  package var earlierClusters: [Hash256] = []
  /// Replaces the refusal of a peer that names another cluster.
  package var otherClusterRefusal: Refusal?
  /// This side names them besides `Features.client` or `Features.node`.
  package var extraFeatures: Features = []
  /// The other side's hello, as soon as it is read. Nothing in it is proved before the handshake is over.
  package private(set) var peerHello: Hello?
  private let own: Hello
  private let signatures: any Signatures
  private let admits: @Sendable (PublicKey) -> Bool
  /// Nil at an initiator.
  private let responder: Responder?

  private struct Responder: Sendable {
    let welcome: Welcome
    let admission: @Sendable (Hello) -> Refusal?
  }
}

// MARK: - The three parties

extension Handshake {
  /// A node that connects to another.
  /// - Parameters:
  ///   - boot: random per process start.
  ///   - listenAddress: where this node is reached; nil if nowhere.
  ///   - nonce: from `Hello.newNonce`.
  ///   - signatures: the node's key.
  ///   - admits: whether a node with this key may be linked to.
  package static func member(
    clusterID: Hash256, boot: UInt64, listenAddress: Address?, nonce: [UInt8], signatures: any Signatures,
    admits: @escaping @Sendable (PublicKey) -> Bool
  ) -> Handshake {
    let sender = Hello.Sender.member(
      publicKey: signatures.publicKey, boot: boot, listenAddress: listenAddress?.description ?? "")
    let own = Hello(clusterID: clusterID, nonce: nonce, sender: sender)
    return Handshake(own: own, signatures: signatures, admits: admits, responder: nil)
  }

  /// A client that connects to a node. It checks that the node holds the key it shows, not whether that is a member's.
  /// - Parameters:
  ///   - clusterID: nil takes any cluster.
  ///   - account: in whose name it trades.
  ///   - name: cut to `Limits.nameBytesMax` bytes.
  ///   - nonce: from `Hello.newNonce`.
  ///   - signatures: used to check, never to sign; any key will do.
  package static func client(
    clusterID: Hash256?, account: UInt64, name: String, nonce: [UInt8], signatures: any Signatures
  ) -> Handshake {
    let sender = Hello.Sender.client(account: account, name: name.clipped(utf8Max: Limits.nameBytesMax))
    let own = Hello(clusterID: clusterID ?? .zero, nonce: nonce, sender: sender)
    return Handshake(own: own, signatures: signatures, admits: { _ in true }, responder: nil)
  }

  /// A node that was connected to, by a member or a client.
  /// - Parameters:
  ///   - welcome: what it says of itself.
  ///   - admits: whether a node with this key may be linked to.
  ///   - admission: the last word, asked once, after the proof and before the welcome: `busy`, `duplicate`, `notReady`,
  ///     or nil to let it in.
  package static func responder(
    clusterID: Hash256, boot: UInt64, listenAddress: Address?, welcome: Welcome, nonce: [UInt8],
    signatures: any Signatures, admits: @escaping @Sendable (PublicKey) -> Bool,
    admission: @escaping @Sendable (Hello) -> Refusal? = { _ in nil }
  ) -> Handshake {
    let sender = Hello.Sender.member(
      publicKey: signatures.publicKey, boot: boot, listenAddress: listenAddress?.description ?? "")
    let own = Hello(clusterID: clusterID, nonce: nonce, sender: sender)
    return Handshake(
      own: own, signatures: signatures, admits: admits,
      responder: Responder(welcome: welcome, admission: admission))
  }
}

// MARK: - Inputs

extension Handshake {
  /// Begins, once the connection stands.
  /// - Precondition: called once.
  package mutating func start() -> [Action] {
    precondition(state == .idle, "a handshake starts once")
    guard responder == nil else {
      state = .responderAwaitsHello
      return []
    }
    state = .initiatorAwaitsHello
    return [.send(type: HandshakeFrame.hello.rawValue, body: own.body)]
  }

  /// Takes one frame.
  /// - Precondition: `start` was called.
  /// - Returns: what to do; nothing after the end of a handshake that failed.
  package mutating func receive(type: UInt8, body: UnsafeRawBufferPointer) -> [Action] {
    precondition(state != .idle, "a handshake starts before it receives")
    if state == .closed { return [] }
    if case .clientAwaitsFeatures(let established) = state, type == Features.frameType {
      return receiveFeatures(body, established)
    }
    guard let frame = HandshakeFrame(rawValue: type) else {
      return refuse(.malformed, "frame type \(type) came before the handshake was over")
    }
    if frame == .refusal, state != .established {
      state = .closed
      do throws(CodecError) {
        return [.fail(try Refusal(body: body))]
      } catch {
        return [.fail(Refusal(.malformed, "the other side refused without a readable reason"))]
      }
    }
    switch (state, frame) {
    case (.initiatorAwaitsHello, .hello), (.responderAwaitsHello, .hello):
      return receiveHello(body)
    case (.initiatorAwaitsProof(let peer), .proof), (.responderAwaitsProof(let peer), .proof):
      return receiveProof(body, of: peer)
    case (.initiatorAwaitsWelcome(let peer), .welcome):
      return receiveWelcome(body, from: peer)
    case (.idle, _), (.closed, _), (.established, _), (.initiatorAwaitsHello, _), (.initiatorAwaitsProof, _),
      (.initiatorAwaitsWelcome, _), (.responderAwaitsHello, _), (.responderAwaitsProof, _), (.clientAwaitsFeatures, _):
      return refuse(.malformed, "a \(frame) came out of order")
    }
  }

  private mutating func receiveHello(_ body: UnsafeRawBufferPointer) -> [Action] {
    let peer: Hello
    do throws(Refusal) {
      peer = try Hello.decode(body)
      peerHello = peer
      try check(peer)
    } catch {
      return refuse(error)
    }
    guard let responder else {
      state = .initiatorAwaitsProof(peer: peer)
      return []
    }
    let greeting: [Action] = [.send(type: HandshakeFrame.hello.rawValue, body: own.body), proof(for: peer)]
    if peer.sender.role == .client, binding == nil { return greeting + admit(peer, evidence: [], by: responder) }
    state = .responderAwaitsProof(peer: peer)
    return greeting
  }

  /// Validates the peer's hello before anything is signed.
  private func check(_ peer: Hello) throws(Refusal) {
    guard peer.announcesFeatures else {
      throw own.sender.role == .client ? .oldNode : peer.sender.role == .client ? .oldClient : .oldPeer
    }
    let takesAny = peer.sender.role == .client && peer.clusterID == .zero || acceptsAnyCluster
    guard takesAny || peer.clusterID == own.clusterID else {
      if let otherClusterRefusal { throw otherClusterRefusal }
      let (mine, other) = (own.clusterID.prefix(8), peer.clusterID.prefix(8))
      guard !earlierClusters.contains(peer.clusterID) else {
        let advice = peer.sender.role == .member ? "start the old node with an empty directory" : "connect again"
        throw Refusal(.cluster, "cluster \(other)… \(Refusal.restoreWords), as \(mine)…: to use that one, \(advice)")
      }
      throw Refusal(.cluster, "this side is in cluster \(mine)…, the other in \(other)…: check cluster id and address")
    }
    guard peer.nonce != own.nonce else { throw Refusal(.badProof, "the hello repeats this side's nonce") }
    guard case .member(let key, _, _) = peer.sender else {
      if responder == nil { throw Refusal(.malformed, "only a node may answer a hello") }
      return
    }
    guard case .member(let ownKey, _, _) = own.sender else { return }
    guard key != ownKey else {
      throw Refusal(.yourself, "the node has connected to itself: take its own address out of its peers")
    }
    guard admits(key) else {
      throw Refusal(.notAMember, "node \(key.nodeID.hash.prefix(8))… is not admitted by this node")
    }
  }

  /// The cluster that this side names.
  package var clusterID: Hash256 { own.clusterID }

  /// A client that named no cluster.
  private var acceptsAnyCluster: Bool { responder == nil && own.sender.role == .client && own.clusterID == .zero }

  /// The cluster both are in, once the peer's hello is known.
  private func agreedCluster(_ peer: Hello) -> Hash256 { acceptsAnyCluster ? peer.clusterID : own.clusterID }

  private func proof(for peer: Hello) -> Action {
    let message = Proof.message(
      clusterID: agreedCluster(peer), verifierNonce: peer.nonce, signerNonce: own.nonce,
      signerKey: signatures.publicKey, verifierRole: peer.sender.role, binding: binding)
    return .send(type: HandshakeFrame.proof.rawValue, body: signatures.sign(message).bytes + evidence(for: peer))
  }

  private func evidence(for peer: Hello) -> [UInt8] { binding.flatMap { gate?.evidence(for: peer, binding: $0) } ?? [] }

  private mutating func receiveProof(_ body: UnsafeRawBufferPointer, of peer: Hello) -> [Action] {
    guard case .member(let key, _, _) = peer.sender else {
      guard let responder else { return refuse(.malformed, "only a node may answer a hello") }
      return admit(peer, evidence: Array(body), by: responder)
    }
    let evidence = Array(body.dropFirst(Signature.byteCount))
    guard let signature = Signature(bytes: Array(body.prefix(Signature.byteCount))), binding != nil || evidence.isEmpty
    else { return refuse(.malformed, "a proof has \(Signature.byteCount) bytes, this one has \(body.count)") }
    let message = Proof.message(
      clusterID: agreedCluster(peer), verifierNonce: own.nonce, signerNonce: peer.nonce, signerKey: key,
      verifierRole: own.sender.role, binding: binding)
    guard signatures.isValid(signature, of: message, by: key) else {
      let node = key.nodeID.hash.prefix(8)
      let hint = binding == nil ? "" : ": is there a proxy between the two that ends TLS?"
      return refuse(.badProof, "the proof of node \(node)… does not fit its key and this challenge\(hint)")
    }
    if let responder { return admit(peer, evidence: evidence, by: responder) }
    do throws(Refusal) { _ = try gate?.examine(peer, evidence, binding: binding) } catch { return refuse(error) }
    state = .initiatorAwaitsWelcome(peer: peer)
    if own.sender.role == .member { return [proof(for: peer)] }
    return binding == nil ? [] : [.send(type: HandshakeFrame.proof.rawValue, body: self.evidence(for: peer))]
  }

  private mutating func admit(_ hello: Hello, evidence: [UInt8], by responder: Responder) -> [Action] {
    var welcome = ByteWriter()
    do throws(Refusal) {
      let reply = try gate?.examine(hello, evidence, binding: binding) ?? []
      if let refusal = responder.admission(hello) { throw refusal }
      if binding != nil { welcome.writePrefixed(reply) }
    } catch {
      return refuse(error)
    }
    welcome.write(responder.welcome.body)
    state = .established
    let established = Established(peer: hello.sender, clusterID: own.clusterID, isInitiator: false, welcome: nil)
    return [.send(type: HandshakeFrame.welcome.rawValue, body: welcome.bytes)] + nameFeatures(to: hello)
      + [.established(established)]
  }

  private mutating func receiveWelcome(_ body: UnsafeRawBufferPointer, from peer: Hello) -> [Action] {
    let welcome: Welcome
    var reader = ByteReader(body)
    var reply: [UInt8] = []
    do throws(CodecError) {
      if binding != nil { reply = try reader.readPrefixed("reply", max: Limits.handshakeFrameBytesMax) }
      welcome = try Welcome(body: UnsafeRawBufferPointer(rebasing: body.suffix(reader.remaining)))
    } catch {
      return refuse(.malformed, "the welcome \(error)")
    }
    do throws(Refusal) { try gate?.confirm(reply, of: peer, binding: binding) } catch { return refuse(error) }
    guard peer.sender.role == .member else { return refuse(.malformed, "only a node may send a welcome") }
    let established = Established(
      peer: peer.sender, clusterID: agreedCluster(peer), isInitiator: true, welcome: welcome)
    let naming = nameFeatures(to: peer)
    state = naming.isEmpty ? .established : .clientAwaitsFeatures(established)
    return naming.isEmpty ? [.established(established)] : naming
  }

  /// Nothing between two nodes, which name their rules on their link.
  private func nameFeatures(to peer: Hello) -> [Action] {
    guard own.sender.role != peer.sender.role else { return [] }
    let features: Features = [responder == nil ? .client : .node, extraFeatures]
    return [.send(type: Features.frameType, body: features.bytes)]
  }

  private mutating func receiveFeatures(_ body: UnsafeRawBufferPointer, _ established: Established) -> [Action] {
    let features: Features
    do throws(CodecError) { features = try body.decode(Features.init(from:)) } catch {
      return refuse(.malformed, "the features are unreadable: \(error)")
    }
    guard features.contains(.version7) else { return refuse(.oldNode) }
    var established = established
    established.features = features
    state = .established
    return [.established(established)]
  }

  private mutating func refuse(_ code: RefusalCode, _ text: String) -> [Action] { refuse(Refusal(code, text)) }

  private mutating func refuse(_ refusal: Refusal) -> [Action] {
    state = .closed
    return [.refuse(refusal)]
  }
}
