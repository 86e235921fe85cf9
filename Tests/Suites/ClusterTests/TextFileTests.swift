import Foundation
import Membership
import Primitives
import TestSupport
import Testing

@testable import Server

@Suite("Files of a node, as editors save them", .takesTurns)
struct TextFileTests {
  private let directory: TemporaryDirectory
  private var folder: String { directory.path }

  init() throws { directory = try TemporaryDirectory("rialto saved") }

  private func write(_ text: String, _ encoding: String.Encoding) throws -> String {
    let path = folder + "/file"
    try #require(text.data(using: encoding)).write(to: URL(fileURLWithPath: path))
    chmod(path, 0o600)
    return path
  }

  @Test func keyAndToken() throws {
    let key = try KeyFile.loadOrCreate(folder + "/key")
    let digits = try String(contentsOfFile: folder + "/key", encoding: .utf8).trimmingCharacters(in: .newlines)
    for text in [digits + " \r\n\r\n", "\u{feff}" + digits, " " + digits.uppercased() + "\n"] {
      #expect(try KeyFile.load(write(text, .utf8)).publicKey == key.publicKey)
    }
    #expect(try KeyFile.load(write(digits + "\r\n", .utf16)).publicKey == key.publicKey)
    #expect(throws: StartError.self) { try KeyFile.load(self.write(digits + "0", .utf8)) }
    let token = try TokenFile.loadOrCreate(folder)
    _ = try FileManager.default.removeItem(atPath: folder + "/token")
    try Data(("\u{feff}" + token.digits + " \r\n").utf8).write(to: URL(fileURLWithPath: folder + "/token"))
    #expect(try TokenFile.load(folder) == token)
  }

  @Test func memberList() throws {
    let key = try KeyFile.loadOrCreate(folder + "/key").publicKey
    let list = """
      {
        "members": [
          {"name": "n1", "public_key": "\(key) ", "token": " 00000000000000a1"}
        ]
      }
      """
    let expected = try Genesis(members: [.init(publicKey: key, name: "n1", token: StoreToken(0xa1))])
    for text in [list, list.replacing("\n", with: "\r\n"), "\u{feff}" + list] {
      #expect(try GenesisFile.load(write(text, .utf8)) == expected)
    }
    #expect(try GenesisFile.load(write(list, .utf16)) == expected)
  }

  @Test(arguments: [
    ("{\"members\":\n[{\"name\" \"n1\"}]}", "line 2 is no JSON"), ("{\"members\":[", "ends too early"),
    ("{\"members\":[{\"name\":\"n1\"}]}", "public_key is missing"),
    ("{\"members\":[{\"name\":1}]}", "members 1 name"),
  ])
  func damagedMemberList(text: String, place: String) throws {
    let path = try write(text, .utf8)
    do throws(StartError) {
      _ = try GenesisFile.load(path)
      Issue.record("it was read")
    } catch {
      #expect(error.description.contains(place) && error.description.contains(path))
    }
  }
}
