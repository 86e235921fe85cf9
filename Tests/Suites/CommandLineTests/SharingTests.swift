import Foundation
import Provisioning
import RialtoClient
import TestSupport
import Testing

@testable import Directories

/// The line and the directory of a shared cluster. Its peers listen on all addresses, so they run only in the network
/// namespaces of `Tests/Outside/Machines`.
@Suite(.takesTurns, .endsIfItHangs) struct SharingTests {
  private static let secret = String(repeating: "s3", count: 24)
  private static let line = "rialto-peers:10.0.0.1:7001,lab:4000/" + secret

  @Test func aLineIsFoundInThePastedCommand() throws {
    let line = try JoinLine("on each other machine, run:\r\nrialto peer --join \(Self.line)\r\nanyone who has it")
    #expect(line.addresses.map(\.description) == ["10.0.0.1:7001", "lab:4000"])
    #expect(line.text == Self.line)
    #expect(!"\(line)".contains(Self.secret))
  }

  @Test func anySecretMakesOneWordForAShell() throws {
    let secret = try ClusterSecret(text: "a/b+c= $(d) 'e' & 100% ä;" + Self.secret, source: "")
    let line = JoinLine(addresses: [Address(host: "10.0.0.1", port: 7001)], secret: secret)
    #expect(line.text.wholeMatch(of: #/[A-Za-z0-9%:./\-]+/#) != nil, "\(line.text)")
    #expect(try JoinLine(line.text) == line)
  }

  @Test(arguments: [
    "", "rialto-peers:", "rialto-peers:10.0.0.1:7001", String(line.dropLast(20)), String(line.dropFirst(3)),
    "rialto-peers:/" + secret, "rialto-peers:10.0.0.1/" + secret, "rialto-peers:10.0.0.1:0/" + secret,
  ])
  func aDamagedLineIsRefusedWithoutBeingRepeated(_ text: String) throws {
    let error = try #require(throws: CommandError.self) { try JoinLine(text) }
    #expect(error.message.contains("incomplete") && !error.description.contains("s3s3"))
  }

  @Test func namesOnOneHostDifferAndAreValid() {
    let names = (0..<3).map { _ in ClusterDirectory.nameOnThisHost("Jörg's laptop in the second lab") }
    #expect(Set(names).count == 3)
    #expect(names.allSatisfy { $0.wholeMatch(of: #/Jrgslaptopinthes-[0-9a-z]{4}/#) != nil }, "\(names)")
  }

  @Test func aJoinThatFailsLeavesNoDirectory() async throws {
    let terminals = try Terminals()
    let port = try ReservedPort()
    let refused = try await terminals.run("rialto peer --join rialto-peers:\(port.address)/\(Self.secret)", code: 2)
    #expect(refused.errors.contains("no peer of the shared cluster admits this one"), "\(refused)")
    #expect(!refused.errors.contains(Self.secret))
    #expect(try await terminals.run("rialto peer --join", code: 2).errors.contains("missing or incomplete"))
    #expect(try await terminals.run("rialto peer --join rialto1:AAAA", code: 2).errors.contains("an invitation"))
    #expect(try await terminals.run("rialto peer --join lien.txt", code: 2).errors.contains("names no file"))
    #expect(try await !terminals.run("rialto peer --join .", code: 2).errors.contains("chmod"))
    #expect(!terminals.has("rialto-cluster"))
  }

  @Test func anOpenClusterIsNeitherSharedWhileItRunsNorReplaced() async throws {
    let terminals = try Terminals()
    let peer = try terminals.start("rialto peer")
    let address = try await peer.listening()
    #expect(try await terminals.run("rialto peer --share", code: 2).errors.contains("`rialto cluster down`"))
    let joined = try await terminals.run("rialto peer --join rialto-peers:\(address)/\(Self.secret)", code: 2)
    #expect(joined.errors.contains("holds another cluster"), "\(joined)")
    #expect(!terminals.has("rialto-cluster/cluster.secret"))
    try await peer.trades()
    #expect(try await peer.interrupt().contains("n1 was the last peer"))
  }

  @Test func theSecretOfAnInterruptedJoinSharesNoNewCluster() throws {
    let folder = try TemporaryDirectory()
    let directory = ClusterDirectory(path: folder.path) { _ in }
    try SecretFile.replace(directory.secretPath, Self.secret)
    #expect(try directory.takeSeat().role == .founder)
    #expect(!directory.isShared)
  }
}
