import Foundation
import Reports
import Server
import Storage
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Directories

/// Creating and removing a local cluster's directory, and recognising which nodes belong to it.
@Suite(.takesTurns) struct ClusterDirectoryFilesTests {
  private let folder: TemporaryDirectory
  private var root: String { folder.path }
  private let directory: ClusterDirectory
  private let settings = ClusterDirectory.Settings(nodes: 3, fanout: 3, seed: 1, logLevel: "info")

  init() throws {
    folder = try TemporaryDirectory("rialto files")
    directory = ClusterDirectory(path: folder.path + "/a b/cluster")
  }

  private func write(_ text: String, _ path: String) throws {
    try Data(text.utf8).write(to: URL(fileURLWithPath: path))
  }

  @Test func keysOfAnInterruptedCreationAreUsed() throws {
    let key = try KeyFile.loadOrCreate(directory.node("n2").keyPath)
    try directory.create(settings)
    #expect(try KeyFile.load(directory.node("n2").keyPath).publicKey == key.publicKey)
    #expect(try GenesisFile.load(directory.genesisPath).members.contains { $0.publicKey == key.publicKey })
    #expect(throws: CommandError.self) { try self.directory.create(self.settings) }
    #expect(try directory.settings() == settings)
  }

  @Test func anInterruptedRemovalIsEnded() throws {
    try directory.create(settings)
    let old = try KeyFile.load(directory.node("n3").keyPath).publicKey
    // Killed after the first of its steps and a node.
    try FileManager.default.moveItem(atPath: directory.settingsPath, toPath: directory.path + "/removed.json")
    try FileManager.default.removeItem(atPath: directory.node("n1").path)
    #expect {
      try self.directory.settings()
    } throws: { error in
      "\(error)".contains("is incomplete") && "\(error)".contains("--dir '\(self.directory.path)'")
    }
    try directory.create(settings)
    #expect(try directory.settings() == settings)
    #expect(try KeyFile.load(directory.node("n3").keyPath).publicKey != old)
  }

  @Test func damagedSettingsAreMadeAgain() throws {
    #expect(try directory.recover() == nil)
    try directory.create(settings)
    try write("", directory.settingsPath)
    #expect(try directory.recover()?.names == ["n1", "n2", "n3"])
    #expect(try directory.settings().names == ["n1", "n2", "n3"])
  }

  @Test func whatAKilledCreationLeftIsRemoved() throws {
    try directory.make(directory.node("n1").path)
    try directory.make(directory.node("n2").path)
    try write("", directory.node("n2").keyPath + ".12.partial")
    try write("", directory.lockPath)
    #expect(try directory.removeAll() && !directory.exists(directory.path))
  }

  @Test func whatIsNotOfTheClusterStays() throws {
    try directory.create(settings)
    let notes = directory.path + "/notes.txt"
    try write("mine", notes)
    #expect(try !directory.removeAll())
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == ["notes.txt"])
    try FileManager.default.removeItem(atPath: notes)
    try directory.create(settings)
    #expect(try directory.removeAll())
    #expect(!directory.exists(directory.path))
  }

  @Test func nodesOfAnotherClusterAreLeftAlone() throws {
    let other = directory.path
    let list = directory.genesisPath
    let member = "\(try KeyFile.loadOrCreate(other + "/alice/key").publicKey)"
    try write("{\"members\":[{\"name\":\"alice\",\"public_key\":\"\(member)\",\"token\":\"00000000000000ff\"}]}", list)
    let before = try Data(contentsOf: URL(fileURLWithPath: list))
    let refused = #expect(throws: CommandError.self) { try self.directory.create(self.settings) }
    #expect(refused?.message.contains("alice") == true)
    #expect(try Data(contentsOf: URL(fileURLWithPath: list)) == before)
  }

  /// One letter is a name as well.
  @Test func aShortRelativeNameWorks() async throws {
    let up = try await shell("cd '\(root)' && \"$0\" cluster up --dir x --nodes 1")
    #expect(up.code == 0 && up.output.hasPrefix("1 node runs in x."), "\(up.errors)")
    let down = try await shell("cd '\(root)' && \"$0\" cluster down --remove --dir x")
    #expect(down.code == 0 && down.output == "1 node stopped, x removed\n", "\(down.errors)")
  }

  @Test func aFileIsNoDirectory() throws {
    try write("", root + "/file")
    for path in [root + "/file", root + "/file/cluster"] {
      let refused = #expect(throws: CommandError.self) {
        try ClusterDirectory(path: path).create(self.settings)
      }
      #expect(refused?.message == "cannot create \(path): Not a directory")
    }
    let absent = #expect(throws: CommandError.self) { try ClusterDirectory(path: self.root + "/none").claim() }
    #expect(absent?.message == "there is no cluster in \(root)/none")
    #expect(!directory.exists(root + "/none"), "looking for a cluster makes none")
  }

  @Test(arguments: [("a", "a"), ("a/", "a"), ("a b//", "a b"), ("/", "/"), ("./", "."), ("-x", "./-x"), ("x", "x")])
  func directoriesAreNamedInManyWays(given: String, path: String) throws {
    #expect(try ClusterCommand.Up.parse(["--dir=\(given)"]).place.dir == path)
    #expect(try ClusterCommand.Run.parse(["--dir=\(given)"]).dir == path)
  }

  @Test func wordsOfACommandLineAreQuoted() {
    #expect("a/b-1.c".quotedForShell == "a/b-1.c")
    #expect("my cluster".quotedForShell == "'my cluster'")
    #expect("it's".quotedForShell == "'it'\\''s'")
    #expect("".quotedForShell == "''")
  }

  @Test func anEmptyNameIsRefused() {
    #expect(throws: (any Error).self) { try ClusterCommand.Up.parse(["--dir", ""]) }
  }

  /// What counts is who has the lock of this very directory.
  @Test func aProcessIsKnownByTheLockThatItHolds() throws {
    let node = directory.node("n1")
    try FileManager.default.createDirectory(atPath: node.path, withIntermediateDirectories: true)
    try node.writeRunning(RunningNode(name: "n1", address: "127.0.0.1:1", pid: getpid()))
    #expect(node.running == nil, "this process lives, and is no node")
    let lock = try FileLock.acquire(node.path + "/node.lock")
    #expect(node.running?.pid == getpid() && node.isInUse)
    let copy = directory.node("copy")
    try FileManager.default.copyItem(atPath: node.path, toPath: copy.path)
    #expect(copy.running == nil && !copy.isInUse)
    lock.release()
    #expect(node.running == nil && !node.isInUse)
  }

  @Test func aProcessEndsOnce() async throws {
    let child = try RialtoProcess([], shell: "exec sleep 600")
    let mark = try #require(ProcessIdentity(child.pid))
    #expect(mark.isAlive && mark != ProcessIdentity(getpid()))
    // Children ignore the signals that this process ignores, so no gentler one would do.
    child.signal(SIGKILL)
    #expect(try await child.exitCode() == -SIGKILL)
    #expect(!mark.isAlive)
  }
}
