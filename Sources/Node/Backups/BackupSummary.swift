import Foundation
import Membership
import Primitives
import Provisioning

/// Describes what a backup contains, and up to which time.
package struct BackupSummary: Equatable, Sendable {
  private static let genesisBytesMax = 1 << 20
  private static let notesMax = 16
  private static let noteBytesMax = 8_192

  package var genesis: Genesis
  package var isSecure: Bool
  /// Empty if the node was never a member.
  package var nodeName: String
  /// When the backup began, by its node's clock, since 1970.
  package var takenMilliseconds: UInt64
  /// Every entry at or before it is in the backup, and final.
  package var finalStamp: Stamp
  /// The newest checkpoint; 0 and a hash of zeros if there is none.
  package var checkpointNumber: UInt64 = 0
  package var checkpointHash = Hash256.zero
  /// Whether the log ends exactly at that checkpoint. Otherwise it holds all that the node had stored.
  package var isCut = false
  /// Since the cluster began. Unless the log is cut, its newest entries may lead to more fills.
  package var entries: UInt64 = 0
  package var orders: UInt64 = 0
  package var fills: UInt64 = 0
  package var transfers: UInt64 = 0
  /// Closed orders and fills up to this timestamp are missing; nil if the history is complete.
  package var historyBegins: Stamp?
  /// Other data that may be missing.
  package var notes: [String] = []

  func write(to writer: inout ByteWriter) throws {
    writer.writePrefixed(try GenesisFile.encode(genesis))
    writer.writeFields(isSecure, nodeName, takenMilliseconds, finalStamp, checkpointNumber, checkpointHash, isCut)
    writer.writeFields(entries, orders, fills, transfers, historyBegins)
    writer.writeFields(notes.map { $0.clipped(utf8Max: Self.noteBytesMax) })
  }

  static func read(from reader: inout ByteReader) throws(CodecError) -> BackupSummary {
    let list = try reader.readPrefixed("member list", max: genesisBytesMax)
    guard let genesis = try? GenesisFile.decode(Data(list), name: "") else { throw .invalid(field: "member list") }
    var summary = try BackupSummary(
      genesis: genesis, isSecure: reader.readFlag("secure"),
      nodeName: reader.readText("node", max: Limits.nameBytesMax), takenMilliseconds: reader.readVarint("taken"),
      finalStamp: Stamp(reader.readVarint("final stamp")), checkpointNumber: reader.readVarint("checkpoint"),
      checkpointHash: reader.readHash("checkpoint hash"), isCut: reader.readFlag("cut"),
      entries: reader.readVarint("entries"), orders: reader.readVarint("orders"), fills: reader.readVarint("fills"),
      transfers: reader.readVarint("transfers"))
    if try reader.readFlag("history") { summary.historyBegins = Stamp(try reader.readVarint("history")) }
    for _ in 0..<(try reader.readCount("notes", max: notesMax)) {
      summary.notes.append(try reader.readText("note", max: noteBytesMax))
    }
    return summary
  }
}
