import Formats
import Logging
import Membership
import NIOPosix
import Primitives
import Wire

/// Finds a cluster for an empty node that has the cluster secret. The node is either invited to an existing cluster, or
/// founds one with its peers.
///
/// This type performs the steps that `Founding` decides. The process may safely crash at any point.
package struct ClusterSearch {
  package enum Outcome {
    case founded(Genesis)
    case invited(Invitation)
  }

  private static let reminder = Duration.seconds(60)
  /// The other founders usually sign within this time, so waiting for them is not reported before.
  private static let signingTime = Duration.seconds(3)
  /// A member that misses a node dials its address within this time.
  private static let redialTime = Duration.microseconds(Dialer.backoffMicrosecondsMax * 3 / 2 + 500_000)
  /// Rounds follow each other quickly for this long after a change.
  private static let eagerTime = Duration.seconds(10)
  private static let eagerMilliseconds = 100...300
  private static let patientMilliseconds = 700...1_300

  private let directory: String
  private let key: Ed25519
  private let name: String
  private let listen: Address
  private let peers: [Address]
  /// Read again in every round, so that a wrong secret can be corrected.
  private let secretPath: String
  private let logger: Logger
  /// Nil only joins.
  package var expected: Int?
  package var isObserver = false
  /// Gets a line for the user if the node waits for the others to start. After a minute that is a warning in the log.
  package var onWaitAtStart: (String) -> Void = { _ in }

  package init(
    directory: String, key: Ed25519, name: String, listen: Address, peers: [Address], secretPath: String, logger: Logger
  ) {
    (self.directory, self.key, self.name, self.listen, self.peers) = (directory, key, name, listen, peers)
    (self.secretPath, self.logger) = (secretPath, logger)
  }

  /// Returns once the node has a cluster. Its port is free again by then.
  /// - Parameters:
  ///   - onListen: gets the address at which commands on this host reach the node.
  ///   - onWait: gets the reason for waiting, whenever it changes.
  ///   - keep: MUST make the outcome durable.
  package func run(
    onListen: (Address) throws -> Void, onWait: (String) async -> Void, keep: (Outcome) throws -> Void
  ) async throws {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    do {
      try keep(try await search(group, onListen: onListen, onWait: onWait))
    } catch {
      try? await group.shutdownGracefully()
      throw error
    }
    file.remove()
    try await group.shutdownGracefully()
  }

  private var file: FoundingFile { FoundingFile(directory: directory, key: key) }

  private func search(
    _ group: MultiThreadedEventLoopGroup, onListen: (Address) throws -> Void, onWait: (String) async -> Void
  ) async throws -> Outcome {
    var founding = Founding(try file.load(name: name, expected: expected ?? 0))
    var state = FoundingListener.State(
      secret: try ClusterSecret(file: secretPath), answer: founding.own.signed(by: key), reason: "asking the peers")
    let listener = FoundingListener(name: founding.own.member.name, key: key, state)
    let listeners = try await listener.listen(on: listen, group: group)
    try onListen(Address(host: listeners.isWildcard ? "127.0.0.1" : listen.host, port: listeners.port))
    await onWait(state.reason)
    var (changed, logged) = (ContinuousClock.now, ContinuousClock.now)
    var quietUntil = changed
    let startEnd = changed + Self.reminder
    // All peers may be empty while an earlier cluster runs. But nobody dials a port that the system has just picked.
    let listeningEnd = changed + (listen.port != 0 ? Self.redialTime : .zero)
    let prefersVersion4 = listeners.hosts.allSatisfy(\.isVersion4)
    while true {
      founding.isListening = .now < listeningEnd
      let survey = PeerSurvey(secret: state.secret, key: key, group: group)
      var replies = await survey.replies(of: peers, prefersVersion4: prefersVersion4)
      // A stray caller must not keep a node from the cluster of its peers.
      if expected != nil, !replies.contains(where: \.isRunning) {
        replies += await survey.replies(of: listener.callers.filter { !peers.contains($0) }, prefersVersion4: false)
      }
      var obstacle: FoundingObstacle?
      switch founding.decide(replies) {
      case .start(let genesis): return .founded(genesis)
      case .wait(.unsigned) where .now < quietUntil: break
      case .wait(let found): obstacle = found
      case .persist:
        try file.save(founding.own)
        state.answer = founding.own.signed(by: key)
        (changed, quietUntil) = (.now, .now + Self.signingTime)
      case .join(let addresses):
        for address in addresses.compactMap({ Address($0) }) {
          do {
            let name = founding.own.member.name
            return .invited(try await survey.invitation(from: address, name: name, isObserver: isObserver))
          } catch {
            obstacle = obstacle ?? .notInvited(by: "\(address)", reason: PeerSurvey.reason(error))
          }
        }
      }
      if let text = obstacle?.description.printable, text != state.reason || logged + Self.reminder < .now {
        let line = "waiting for a cluster: \(text)"
        if obstacle?.endsWhenOthersStart == true, .now < startEnd {
          onWaitAtStart(line)
        } else {
          logger.warning("\(line)")
        }
        if text != state.reason { changed = .now }
        (state.reason, logged) = (text, .now)
        await onWait(text)
      }
      state.secret = (try? ClusterSecret(file: secretPath)) ?? state.secret
      listener.state.withLock { [state] in $0 = state }
      let pause = .now < changed + Self.eagerTime ? Self.eagerMilliseconds : Self.patientMilliseconds
      try await Task.sleep(for: .milliseconds(Int.random(in: pause)))
    }
  }
}
