import Foundation
import Logging
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server

/// The file in which a member stores the cluster's account keys.
@Suite(.takesTurns, .endsIfItHangs) struct SharedKeyFileTests {
  private final class Member {
    let directory: TemporaryDirectory
    let file: SharedKeyFile
    var keys = SharedKeys()

    var url: URL { URL(fileURLWithPath: directory.path + "/" + SharedKeyFile.name) }
    var bytes: [UInt8] { get throws { Array(try Data(contentsOf: url)) } }

    init() throws {
      directory = try TemporaryDirectory()
      file = SharedKeyFile(in: directory.path, logger: Logger(label: "keys"))
      file.noteIntact()
    }

    func store(_ records: [KeyRecord]) throws {
      keys.merge(records)
      while file.stored < keys.serial {
        try #require(!file.hasFailed)
        file.save(keys, now: .now())
        file.close()
      }
    }

    /// The records that a restarted node would have.
    func reload() -> [KeyRecord] {
      SharedKeyFile(in: directory.path, logger: Logger(label: "keys")).load().changes(after: 0)
    }
  }

  private static let records: [KeyRecord] = (0..<8).map { .test("k\($0)") }

  @Test func aChangeIsAppended() throws {
    let member = try Member()
    try member.store(Self.records)
    // A file that replaced this one would not be visible through the handle.
    let handle = try FileHandle(forReadingFrom: member.url)
    try member.store([.test("new")])
    try member.store([.removal(key: "k0")])
    let bytes = Array(try #require(try handle.readToEnd()))
    #expect(KeyLog.decode(bytes) == Self.records + [.test("new"), .removal(key: "k0")])
    #expect(member.reload() == member.keys.changes(after: 0))
  }

  @Test func outdatedRecordsStayBelowAThirdOfTheFile() throws {
    let member = try Member()
    for number in 0..<20 {
      try member.store([.test("k\(number)")])
      try member.store([.removal(key: "k\(number)")])
      #expect(try 2 * #require(KeyLog.decode(member.bytes)).count <= 3 * member.keys.count)
      #expect(member.reload() == member.keys.changes(after: 0))
    }
  }

  @Test func anInterruptedAppendIsIgnored() throws {
    let member = try Member()
    try member.store(Self.records)
    let (committed, appended) = (try member.bytes, KeyRecord.test("new").bytes)
    for count in 0...appended.count {
      #expect(KeyLog.decode(committed + appended.prefix(count)) == Self.records)
    }
  }

  @Test(arguments: [false, true]) func aFileThatIsCutOrHasAFlippedBitIsRefused(isOlder: Bool) throws {
    let member = try Member()
    try member.store(Self.records)
    try member.store([.removal(key: "k0")])
    if isOlder { try Data(member.keys.changes(after: 0).olderKeyFile).write(to: member.url) }
    let bytes = try member.bytes
    #expect(member.reload() == member.keys.changes(after: 0))
    for index in bytes.indices {
      var flipped = bytes
      flipped[index] ^= 1 << UInt8(index % 8)
      #expect(KeyLog.decode(flipped) == nil && KeyLog.decode(Array(bytes[..<index])) == nil)
    }
  }

  @Test(arguments: ["removed", "older", "cut"]) func theNextChangeRewritesAFileThatWasChanged(how: String) throws {
    let member = try Member()
    try member.store(Self.records)
    let older = try member.bytes
    try member.store([.removal(key: "k0")])
    switch how {
    case "removed": try FileManager.default.removeItem(at: member.url)
    case "older": try Data(older).write(to: member.url)
    default: try Data(member.bytes.dropLast()).write(to: member.url)
    }
    try member.store([.test("new")])
    #expect(member.reload() == member.keys.changes(after: 0))
  }
}

extension [KeyRecord] {
  /// The file `accounts` as releases up to 0.5.0 wrote it.
  var olderKeyFile: [UInt8] {
    var writer = ByteWriter()
    writer.write([UInt8]("rialto.accounts.1\n".utf8))
    writer.writeFields(self)
    return writer.bytes + SHA256().hash(writer.bytes).bytes
  }
}
