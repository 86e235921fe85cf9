import Foundation
import Primitives
import RialtoClient
import Wire

/// The secret that all machines of a cluster share. Its holder may found the cluster, join it and administer it.
///
/// Each line of its file is one secret. A node accepts all of them and presents the first, so that the secret can be
/// rotated.
package struct ClusterSecret: Equatable, Sendable {
  /// Its name in a client's proof. No account's key has a blank in its name.
  package static let keyName = "cluster secret"
  static let bytesMin = 32
  static let linesMax = 8
  private static let advice = "make one with: (umask 077; head -c 32 /dev/urandom | base64 > FILE)"

  /// Never empty.
  private let lines: [String]

  /// - Throws: if the file cannot be read, if other users can read it, or if a line is too short.
  package init(file path: String) throws(StartError) {
    // The path is not repeated here: it may be the secret itself, given by mistake.
    guard FileManager.default.fileExists(atPath: path) else {
      throw StartError("the file of the cluster secret does not exist; give its path, or \(Self.advice)")
    }
    guard let data = try TextFile.read(path) else {
      throw StartError("the cluster secret \(path) cannot be read; run as a user who may read it")
    }
    try SecretFile.requirePrivate(path, holding: "the cluster secret")
    try self.init(text: TextFile.trimmed(data), source: path)
  }

  /// - Parameter source: where the text comes from, for messages.
  package init(text: String, source: String) throws(StartError) {
    lines = text.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
      .filter { !$0.isEmpty && !$0.hasPrefix("#") }
    // Random bytes that are not text would shrink to a few replacement characters.
    guard !lines.isEmpty, lines.allSatisfy({ $0.utf8.count >= Self.bytesMin && !$0.contains("\u{fffd}") }) else {
      throw StartError(
        "each line of the cluster secret \(source) must have at least \(Self.bytesMin) bytes of text; \(Self.advice)")
    }
    // Otherwise the first line of a PEM file, which everybody knows, would be a secret.
    guard lines.count <= Self.linesMax, !lines.contains(where: { $0.hasPrefix("-----") }) else {
      throw StartError(
        "the cluster secret \(source) must have one secret on a line, and at most \(Self.linesMax); \(Self.advice)")
    }
  }

  private init(lines: [String]) { self.lines = lines }

  /// One for each line. They are salted with the cluster's id, and reveal nothing of a random secret.
  package func fingerprints(in cluster: Hash256) -> [Hash256] {
    let message = Array("rialto.secret.1".utf8) + cluster.bytes
    return lines.map { HMAC(secret: Array($0.utf8)).code(of: [message[...]]) }
  }

  /// The lines whose fingerprints pass a test; nil if there are none.
  package func filter(in cluster: Hash256, where isKept: (Hash256) -> Bool) -> ClusterSecret? {
    let kept = zip(lines, fingerprints(in: cluster)).filter { isKept($0.1) }.map { $0.0 }
    return kept.isEmpty ? nil : ClusterSecret(lines: kept)
  }

  /// The line that a node or a client presents.
  package var presented: String { lines[0] }

  /// Secure nodes that have the secret accept it with the scope admin, and prove that they have it too.
  package var credential: Credential { Credential(key: Self.keyName, secret: lines[0]) }

  /// Like `credential`, but reads the file again for every connection. So a gateway outlasts a rotation.
  package func credential(following path: String) -> Credential {
    Credential { (Self.keyName, Array(((try? ClusterSecret(file: path)) ?? self).lines[0].utf8)) }
  }

  /// - Returns: the secret with which a client has made its code; nil if it is none of these.
  package func secret(behind code: Hash256, binding: Hash256) -> [UInt8]? {
    lines.map { Array($0.utf8) }.first { code.equalsInConstantTime(ClientEvidence.code(of: .client, $0, binding)) }
  }

  /// The seed of the ticket with which this node observes.
  func ticketSeed(ofObserver node: PublicKey) -> [UInt8] { Self.ticketSeed(lines[0], node) }

  /// Whether the node has made this ticket from one of the lines.
  package func accepts(ticket: PublicKey, ofObserver node: PublicKey) -> Bool {
    lines.contains { Ed25519(seed: Self.ticketSeed($0, node))?.publicKey == ticket }
  }

  private static func ticketSeed(_ line: String, _ node: PublicKey) -> [UInt8] {
    SHA256().hash(Array("rialto.observer.1".utf8) + node.bytes + Array(line.utf8)).bytes
  }

  package func accepts(_ secret: [UInt8]) -> Bool { lines.contains { $0.utf8.elementsEqual(secret) } }
}

extension ClusterSecret: CustomStringConvertible, CustomReflectable {
  package var description: String { "a cluster secret" }
  package var customMirror: Mirror { Mirror(self, children: []) }
}
