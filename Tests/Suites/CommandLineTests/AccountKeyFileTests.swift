import Foundation
import Provisioning
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands

/// The file of account keys that may sign requests, in the variations in which people save it.
@Suite(.takesTurns) final class AccountKeyFileTests {
  private let path = NSTemporaryDirectory() + "rialto keys \(UUID().uuidString)"

  deinit { try? FileManager.default.removeItem(atPath: path) }

  private func write(_ text: String, _ encoding: String.Encoding = .utf8, mode: Int = 0o600) throws {
    try #require(text.data(using: encoding)).write(to: URL(fileURLWithPath: path))
    try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
  }

  private static let text = """
    # who      secret   account  good for

    bot        s#cret   7        read trade   # the market maker
    \tdashboard\tother\t18446744073709551615\tRead
    both   x   0   trade,read
    """

  @Test func keysAreReadHoweverTheyWereSaved() throws {
    let texts = [Self.text, Self.text.replacing("\n", with: " \t\r\n") + "\r\n", "\u{feff}" + Self.text]
    for (text, encoding) in texts.map({ ($0, String.Encoding.utf8) }) + [(Self.text, .utf16)] {
      try write(text, encoding)
      let keys = try AccountKeyFile.load(path)
      #expect(keys.map(\.key) == ["bot", "dashboard", "both"])
      #expect(keys.map(\.secret) == ["s#cret", "other", "x"].map { Array($0.utf8) })
      #expect(keys.map(\.account) == [7, .max, 0].map(AccountID.init))
      #expect(keys.map(\.scopes) == [[.read, .trade], .read, [.read, .trade]])
    }
  }

  @Test(arguments: ["PAR1-desk", "BZh7", "ARROW1", "8=FIX", "[bot]", "{bot}"])
  func theFirstKeyMayHaveAnyName(name: String) throws {
    try write("\(name) secret 7 trade\n")
    #expect(try AccountKeyFile.load(path).map(\.key) == [name])
  }

  @Test func windows1252MayBeInACommentButNotInASecret() throws {
    try write("bot secret 7 trade # für Zoë\r\n", .windowsCP1252)
    #expect(try AccountKeyFile.load(path).map(\.secret) == [Array("secret".utf8)])
    try write("bot sécret 7 trade\r\n", .windowsCP1252)
    let error = #expect(throws: CommandError.self) { try AccountKeyFile.load(self.path) }
    #expect(error?.message.hasSuffix("line 1: the secret is not valid UTF-8; save the file as UTF-8") == true)
  }

  private static let publicKey = "MCowBQYDK2VwAyEA5Mx4grNRpo7qcRxeKilLYkHHFc5KXe7gsOVDfS25IZ4="

  @Test func aPublicKeyIsWrittenSoThatNoVersionTakesItForASecret() throws {
    let line = "bot ed25519 \(Self.publicKey) 7 read orders orders=5"
    let keys = try AccountKeyFile.parse(line + "\nold rsa 7 orders trade", path: "")
    #expect(keys[0].publicKey?.algorithm == .ed25519 && !keys[0].hasSecret && keys[0].scopes == [.read, .orders])
    #expect(keys.map(AccountKeyFile.line) == [line, "old rsa 7 trade"])
    for wrong in ["bot \(Self.publicKey) 7 read", "bot rsa \(Self.publicKey) 7 read", "bot ed25519 MCow 7 read"] {
      #expect(throws: CommandError.self) { try AccountKeyFile.parse(wrong, path: "") }
    }
  }

  @Test(arguments: [
    ("bot hidden", "line 2: 2 words"), ("bot hidden read", "line 2: 3 words"),
    ("bot 7 hidden read", "line 2: the third word is not an account number"),
    ("bot x -7 read", "line 2: the third word is not an account number"),
    ("bot x 7 hidden", "line 2: something after the account"), ("bøt x 7 read", "line 2: the key has characters"),
    ("bot x 7 read\nbot hidden 8 read", "line 3: the same key as on line 2"), ("bot hidden 7 orders=1", "no scope"),
    ("bot hidden 7 read open=0", "open= needs a number"),
    ("bot hidden 7 read sockets=hidden", "sockets= needs a number"),
  ])
  func aFlawIsNamedByItsLine(_ text: String, _ flaw: String) throws {
    try write("\n" + text)
    let error = #expect(throws: CommandError.self) { try AccountKeyFile.load(self.path) }
    let said = "\(try #require(error))"
    #expect(said.contains(path) && said.contains(flaw), "\(said)")
    #expect(!said.contains("hidden"), "a message tells no secret")
  }

  @Test(arguments: [0o644, 0o640, 0o604]) func aFileThatOthersCanReadIsRefused(_ mode: Int) throws {
    try write(Self.text, mode: mode)
    let error = #expect(throws: StartError.self) { try AccountKeyFile.load(self.path) }
    #expect(error?.description.contains("chmod 600 '\(path)'") == true)
  }

  /// systemd and Kubernetes hand secrets over so.
  @Test func aGroupMayReadAReadOnlyFile() throws {
    try write(Self.text, mode: 0o440)
    #expect(try AccountKeyFile.load(path).count == 3)
    chmod(path, 0o444)
    #expect(throws: StartError.self) { try AccountKeyFile.load(self.path) }
  }

  private func limits() throws -> [String] {
    try AccountLimits.of(AccountKeyFile.load(path))[AccountID(7)]?.words ?? []
  }

  private func add(_ label: String, _ options: String...) async throws {
    try await AccountCommand.Add.parse([label, "--account", "7", "--keys", path] + options).run()
  }

  private func remove(_ label: String) async throws {
    try await AccountCommand.Remove.parse([label, "--keys", path]).run()
  }

  @Test func anAccountKeepsItsLimitsWhenItsKeysChange() async throws {
    defer { unlink(path + ".lock") }
    try write("first x 7 trade open=2 sockets=4\nsecond y 7 read  # by hand\nother z 8 read\n")
    try await remove("first")
    #expect(try limits() == ["open=2", "sockets=4"])
    #expect(try Files.readText(path).hasPrefix("second y 7 read open=2 sockets=4  # by hand\nother z 8 read"))
    try await add("third", "--open-orders", "9")
    #expect(try limits() == ["open=2", "sockets=4"])
    try await remove("second")
    #expect(try limits() == ["open=9", "sockets=4"])
    // A key that has leaked goes before its successor comes.
    try await remove("third")
    try await add("fourth")
    #expect(try limits() == ["open=9", "sockets=4"])
    #expect(try !Files.readText(path).contains("next key"))
  }

  /// Anybody who can connect could trade with them.
  @Test func demoKeysAreForThisHostOnly() throws {
    func keys(_ listen: String?, _ arguments: String..., fix: String? = nil) throws -> [String]? {
      let ports = try GatewayPorts(http: listen, fix: fix, hasTLS: true)
      let access = try AccessOptions.parse(["--insecure"] + arguments)
      return try GatewayOptions.parse([]).configuration(ports, access, logger: .standardError("warning")).keys?.map(
        \.key)
    }
    for listen in ["127.0.0.1:0", "[::1]:8080", "localhost:8080"] { #expect(try keys(listen) == nil) }
    for listen in ["0.0.0.0:8080", "[::]:0", "10.0.0.1:8080"] { #expect(try keys(listen) == []) }
    for listen in [nil, "127.0.0.1:0"] {
      #expect(try keys(listen, fix: "127.0.0.1:0") == nil)
      #expect(try keys(listen, fix: "0.0.0.0:0") == [])
    }
    #expect(try keys("0.0.0.0:0", fix: "127.0.0.1:0") == [])
    try write(Self.text)
    #expect(try keys("0.0.0.0:8080", "--keys", path) == ["bot", "dashboard", "both"])
  }
}
