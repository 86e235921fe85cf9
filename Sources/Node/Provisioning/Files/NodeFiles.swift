import Foundation
import Membership
import Primitives

/// Why a node cannot start; the text says what to do.
public struct StartError: Error, CustomStringConvertible {
  public let description: String
  /// Whether the node could not listen. The port may be free, or the network up, at the next try.
  package let isOfAddress: Bool

  public init(_ description: String) { self.init(description, isOfAddress: false) }

  package init(_ description: String, isOfAddress: Bool) {
    (self.description, self.isOfAddress) = (description, isOfAddress)
  }
}

/// A node's secret key: a file of 64 hexadecimal digits that only its owner may read.
public enum KeyFile {
  /// Reads the key at `path`; makes one there if there is no file.
  public static func loadOrCreate(_ path: String) throws(StartError) -> Ed25519 {
    if !FileManager.default.fileExists(atPath: path) {
      let seed = (0..<Ed25519.seedByteCount).map { _ in UInt8.random(in: .min ... .max) }
      do {
        if try create(path, seed: seed), let key = Ed25519(seed: seed) { return key }
      } catch {
        throw StartError("the key file \(path) does not exist, and a new one cannot be made: \(error)")
      }
    }
    return try load(path)
  }

  /// Writes a key that is known already.
  /// - Returns: false if there is a key already, which stays.
  @discardableResult
  public static func create(_ path: String, seed: [UInt8]) throws(StartError) -> Bool {
    try SecretFile.create(path, seed.hex + "\n")
  }

  public static func load(_ path: String) throws(StartError) -> Ed25519 {
    guard let data = try TextFile.read(path) else {
      throw StartError("the key file \(path) cannot be read")
    }
    try SecretFile.requirePrivate(path, holding: "the node's key")
    guard let seed = [UInt8](hex: TextFile.trimmed(data)), let key = Ed25519(seed: seed) else {
      throw StartError(
        "the key file \(path) is damaged: it must hold 64 hexadecimal digits. Restore it from a backup; a new key "
          + "makes another node")
    }
    return key
  }
}

extension StoreToken {
  package static func random() -> StoreToken { StoreToken(UInt64.random(in: 1 ... .max)) }

  /// 16 hexadecimal digits.
  public var digits: String {
    let text = String(value, radix: 16)
    return String(repeating: "0", count: 16 - text.count) + text
  }

  /// - Returns: nil unless there are 16 hexadecimal digits, not all 0.
  public init?(digits: String) {
    guard digits.utf8.count == 16, let value = UInt64(digits, radix: 16), value != 0 else { return nil }
    self.init(value)
  }
}

/// The member list of view 0 as a file: `{"members":[{"name":"n1","public_key":"…64 digits…","token":"…16…"}]}`.
public enum GenesisFile {
  private struct File: Codable {
    struct Member: Codable {
      var name: String
      var publicKey: String
      var token: String
      enum CodingKeys: String, CodingKey {
        // In the file's order: of several that are missing, the first is named.
        case name
        case publicKey = "public_key"
        case token
      }
    }
    struct Restored: Codable {
      var name: String
      var publicKey: String
      /// Only in restores of releases before 0.8.0. Those releases need it, so they cannot start a later restore's
      /// node, to whose trades they would give other ids.
      var origin: UInt16?
      var start: Start?
      /// As text, since JSON tools round large numbers.
      var completeThrough: String
      var floor: String
      enum CodingKeys: String, CodingKey {
        case name, origin, start, floor
        case publicKey = "public_key"
        case completeThrough = "complete_through"
      }
    }
    struct Start: Codable {
      var origin: UInt16
      var fills: UInt64
      var trade: String
    }
    var members: [Member]
    var restores: [Restored]?
  }

  public static func load(_ path: String) throws(StartError) -> Genesis {
    guard let data = try TextFile.read(path) else {
      throw StartError("the member list \(path) cannot be read; give one with --genesis")
    }
    return try decode(data, name: path)
  }

  /// Paths of the member lists that are in a node's directory and above it.
  package static func paths(near directory: String) -> [String] {
    [directory + "/genesis.json", directory + "/../genesis.json"].filter(FileManager.default.fileExists(atPath:))
  }

  package static func decode(_ data: Data, name path: String) throws(StartError) -> Genesis {
    let file: File
    do {
      file = try JSONDecoder().decode(File.self, from: data)
    } catch {
      throw StartError(
        "the member list \(path) is not of the form {\"members\":[{\"name\":…,\"public_key\":…,\"token\":…}]}"
          + "\(TextFile.flaw(error, in: data)); correct it, or write one with `rialto genesis`")
    }
    var members: [Genesis.Member] = []
    for member in file.members {
      guard let key = PublicKey(hex: TextFile.trimmed(Data(member.publicKey.utf8))) else {
        throw StartError("the member list \(path): public_key of '\(member.name)' must be 64 hexadecimal digits")
      }
      guard let token = StoreToken(digits: TextFile.trimmed(Data(member.token.utf8))) else {
        throw StartError("the member list \(path): token of '\(member.name)' must be 16 hexadecimal digits")
      }
      members.append(Genesis.Member(publicKey: key, name: member.name, token: token))
    }
    var genesis: Genesis
    do throws(GenesisError) {
      genesis = try Genesis(members: members)
    } catch {
      throw StartError("\(path): \(error)")
    }
    for restore in file.restores ?? [] {
      let jump = restore.start.map { TradeIDs.Jump(fills: $0.fills, firstID: UInt64($0.trade) ?? 0) }
      guard let key = PublicKey(hex: restore.publicKey), let stamp = UInt64(restore.completeThrough),
        let floor = UInt64(restore.floor), restore.name.utf8.count <= Limits.nameBytesMax,
        let first = restore.start?.origin ?? restore.origin, jump?.isValid ?? genesis.tradeIDs.jumps.isEmpty
      else { throw StartError("the member list \(path): \"restores\" is damaged; copy the file from a member") }
      let origin = OriginIndex(UInt32(first))
      genesis.restores.append(
        Restore(publicKey: key, name: restore.name, origin: origin, completeThrough: Stamp(stamp), floor: Stamp(floor)))
      genesis.restores[genesis.restores.count - 1].jump = jump
    }
    return genesis
  }

  /// The file's content.
  public static func encode(_ genesis: Genesis) throws -> [UInt8] {
    let restores = genesis.restores.map { restore -> File.Restored in
      let origin = UInt16(restore.origin.value)
      let start = restore.jump.map { File.Start(origin: origin, fills: $0.fills, trade: "\($0.firstID)") }
      return File.Restored(
        name: restore.name, publicKey: restore.publicKey.description, origin: start == nil ? origin : nil, start: start,
        completeThrough: "\(restore.completeThrough.value)", floor: "\(restore.floor.value)")
    }
    let file = File(
      members: genesis.members.map {
        .init(name: $0.name, publicKey: $0.publicKey.description, token: $0.token.digits)
      }, restores: restores.isEmpty ? nil : restores)
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
    return try [UInt8](encoder.encode(file))
  }
}
