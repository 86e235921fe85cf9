import Foundation
import Primitives
import TestSupport
import Testing
import Wire

@testable import Provisioning

/// Files of keys and secrets that are far too long, or never end. The file `big` is sparse, and has 8 GiB.
@Suite(.takesTurns, .endsIfItHangs) final class HugeKeyFileTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func run(_ script: String) async throws -> CommandOutcome {
    try await shell("cd \"$1\"; umask 77; truncate -s 8G big; " + script, [directory.path])
  }

  @Test(arguments: [
    ("\"$0\" account list --keys big", "more than 32 MiB"),
    ("RIALTO_KEY_FILE=big \"$0\" book --to 127.0.0.1:1", "more than 32 MiB"),
    ("\"$0\" book --to 127.0.0.1:1 --cluster-secret big", "more than 1 MiB"),
    ("\"$0\" node --data d --listen 127.0.0.1:0 --join big", "more than 32 MiB"),
    ("\"$0\" account add a --account 7 --keys k --public-key /dev/zero", "more than 32 MiB"),
    ("mkdir d; mv big d/key; \"$0\" key d", "more than 1 MiB"),
  ])
  func aCommandRefusesIt(script: String, cause: String) async throws {
    let outcome = try await run(script)
    #expect(outcome.code == 2 && outcome.errors.contains(cause), "\(outcome)")
  }

  @Test(arguments: ["big", "/dev/zero"])
  func aNodeDoesNotReadIt(target: String) async throws {
    let outcome = try await run("for name in token expelled invitation; do ln -s \(target) $name; done")
    try #require(outcome.code == 0)
    let path = directory.path
    let errors = [
      #expect(throws: StartError.self) { _ = try TokenFile.load(path) },
      #expect(throws: StartError.self) { _ = try ExpelledFile.load(path) },
      #expect(throws: StartError.self) { _ = try AcceptedInvitation.load(from: path) },
    ]
    for error in errors { #expect(error?.description.contains("MiB, the limit") == true) }
  }

  @Test func theLongestListOfExpelledNodesIsRead() throws {
    let lines = String(repeating: String(repeating: "ab", count: 32) + "\n", count: Limits.originsMax)
    try lines.write(toFile: directory.path + "/expelled", atomically: false, encoding: .utf8)
    let count = try ExpelledFile.load(directory.path).count
    #expect(count == Limits.originsMax)
  }

  @Test(arguments: [("big", "File too large"), ("/dev/zero", "Invalid argument")])
  func itIsNoCertificateAndNoPrivateKey(target: String, cause: String) async throws {
    let outcome = try await run("ln -s \(target) long; touch empty")
    try #require(outcome.code == 0)
    let (long, empty) = (directory.path + "/long", directory.path + "/empty")
    for (chain, key) in [(long, empty), (empty, long)] {
      let error = #expect(throws: TLSError.self) { _ = try TLSContext.serving(chain: chain, key: key) }
      #expect(error?.description == "TLS: " + cause)
    }
  }
}
