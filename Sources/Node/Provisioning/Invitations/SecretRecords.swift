import Foundation
import Primitives

/// What one member knows of cluster secrets, by their fingerprints.
///
/// ```
/// held list · lost list · superseded list · suspended list · withdrawn list
/// ```
package struct SecretReport: Equatable, Sendable, ByteMessage {
  fileprivate static let lostMax = 64
  fileprivate static let withdrawnMax = 16_384

  /// The lines of its file, oldest first; empty for a member that runs without one.
  package var held: [Hash256] = []
  /// Lines that its file had, and no longer has; oldest first.
  package var lost: [Hash256] = []
  /// The lost lines that stood beside their successor, as in a rotation. A wrong file replaces all lines at once.
  package var superseded: [Hash256] = []
  /// Secrets that a majority lacks now, by this member's count. They are valid again once the files have them again.
  package var suspended: [Hash256] = []
  /// Secrets that a majority has lost in a rotation. They never become valid again.
  package var withdrawn: [Hash256] = []

  package init() {}

  package func write(to writer: inout ByteWriter) { writer.writeFields(held, lost, superseded, suspended, withdrawn) }

  package init(from reader: inout ByteReader) throws(CodecError) {
    held = try reader.readList("held secrets", max: ClusterSecret.linesMax)
    lost = try reader.readList("lost secrets", max: Self.lostMax)
    superseded = try reader.readList("superseded secrets", max: Self.lostMax)
    suspended = try reader.readList("suspended secrets", max: Self.lostMax)
    withdrawn = try reader.readList("withdrawn secrets", max: Self.withdrawnMax)
  }
}

/// The file `rotation`: a node's own `SecretReport`, and the last one of each peer. It decides which secrets are
/// withdrawn.
///
/// ```
/// own report · list (public key · report)…
/// ```
package struct SecretRecords: Equatable, Sendable, ByteMessage {
  package static let fileName = "rotation"

  package private(set) var own = SecretReport()
  /// Without their `withdrawn`, which is part of `own`.
  private var peers: [PublicKey: SecretReport] = [:]

  package init() {}

  /// Takes the lines that this node's file has now. A start without a file loses none: it may be a mistake.
  package mutating func hold(_ lines: [Hash256]) {
    let lost = (own.lost + (lines.isEmpty ? [] : own.held)).filter { !lines.contains($0) }
    let superseded = own.superseded + own.held.prefix(own.held.lastIndex(where: lines.contains) ?? 0)
    own.held.removeAll { !lines.contains($0) }
    for line in lines where !own.held.contains(line) { own.held.append(line) }
    own.lost = Array(lost.suffix(SecretReport.lostMax))
    own.superseded = own.lost.filter(superseded.contains)
  }

  package mutating func note(_ report: SecretReport, of peer: PublicKey) {
    withdraw(report.withdrawn)
    peers[peer] = report
    peers[peer]?.withdrawn = []
  }

  package mutating func forgetPeers(where isGone: (PublicKey) -> Bool) { peers = peers.filter { !isGone($0.key) } }

  /// Suspends each secret that a majority of the members with a secret has lost, and withdraws it if one of them has
  /// rotated it. A member that has not reported counts as one with a secret.
  /// - Parameter others: the members besides this node; nil if this node is no member, and so cannot count them.
  package mutating func settle(among others: [PublicKey]?) {
    own.suspended = []
    guard let others else { return }
    let all: [SecretReport?] = [own] + others.map { peers[$0] }
    let voters = all.filter { $0?.held.isEmpty != true }
    let losses = voters.map { $0?.lost ?? [] }
    for secret in losses.joined() where losses.count(where: { $0.contains(secret) }) > voters.count / 2 {
      if voters.contains(where: { $0?.superseded.contains(secret) == true }) {
        withdraw([secret])
      } else if !own.suspended.contains(secret) {
        own.suspended = Array(own.suspended.suffix(SecretReport.lostMax - 1)) + [secret]
      }
    }
  }

  /// - Parameter linked: the members whose reports are current.
  package func refusedSecrets(hearing linked: [PublicKey]) -> [Hash256] {
    own.withdrawn + own.suspended + linked.flatMap { peers[$0]?.suspended ?? [] }
  }

  private mutating func withdraw(_ secrets: [Hash256]) {
    var known = Set(own.withdrawn)
    for secret in secrets where known.count < SecretReport.withdrawnMax && known.insert(secret).inserted {
      own.withdrawn.append(secret)
    }
  }

  /// Whether a member's file still has a secret that is withdrawn, or that another member has lost.
  /// - Parameter member: nil for this node.
  package func hasOldSecret(_ member: PublicKey?, among others: [PublicKey]) -> Bool {
    let held = member.map { peers[$0]?.held ?? [] } ?? own.held
    let lost = own.lost + others.flatMap { peers[$0]?.lost ?? [] }
    return held.contains { lost.contains($0) || own.withdrawn.contains($0) }
  }

  // MARK: The file

  package func write(to writer: inout ByteWriter) {
    own.write(to: &writer)
    writer.writeList(Array(peers)) { $0.writeFields($1.key, $1.value) }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    own = try SecretReport(from: &reader)
    let list = try reader.readList("peers", max: Limits.originsMax) { (reader) throws(CodecError) in
      (try PublicKey(from: &reader), try SecretReport(from: &reader))
    }
    peers = Dictionary(list) { first, _ in first }
  }

  package static func load(from directory: String) throws(StartError) -> SecretRecords {
    let path = directory + "/" + fileName
    guard FileManager.default.fileExists(atPath: path) else { return SecretRecords() }
    guard let data = try TextFile.read(path), let records = try? SecretRecords(bytes: [UInt8](data)) else {
      throw StartError("\(path) is damaged or cannot be read; check that the cluster secret is current, and delete it")
    }
    return records
  }

  package func save(in directory: String) throws(StartError) {
    try SecretFile.replace(directory + "/" + Self.fileName, bytes: bytes)
  }
}
