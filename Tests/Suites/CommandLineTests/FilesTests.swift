import Foundation
import TestSupport
import Testing

@testable import CommandSupport
@testable import Directories

@Suite("Files", .takesTurns)
struct FilesTests {
  private let directory: TemporaryDirectory
  private var folder: String { directory.path }

  init() throws { directory = try TemporaryDirectory("rialto files") }

  private var entries: [String] { (try? FileManager.default.contentsOfDirectory(atPath: folder))?.sorted() ?? [] }

  @Test func aFileAppearsWhenCommittedAndNotBefore() throws {
    let path = "\(folder)/out.csv"
    do {
      let file = try OutputFile(path)
      try file.write(Array("half".utf8))
      #expect(entries.isEmpty, "a process that is killed now leaves something behind")
    }
    #expect(entries.isEmpty)
    let file = try OutputFile(path)
    try file.write(Array("whole".utf8))
    try file.commit()
    #expect(entries == ["out.csv"])
    #expect(try Files.read(path) == Array("whole".utf8))
  }

  @Test func anOldFileStaysUntilTheNewOneIsWhole() throws {
    let path = "\(folder)/out.csv"
    let first = try OutputFile(path)
    try first.write(Array("old".utf8))
    try first.commit()
    chmod(path, 0o600)
    let link = "\(folder)/link.csv"
    #expect(symlink("out.csv", link) == 0)
    let second = try OutputFile(link)
    try second.write(Array("new".utf8))
    #expect(try Files.read(path) == Array("old".utf8))
    try second.commit()
    #expect(try Files.read(path) == Array("new".utf8))
    #expect(entries == ["link.csv", "out.csv"])
    var status = stat()
    #expect(lstat(link, &status) == 0 && status.st_mode & S_IFMT == S_IFLNK)
    #expect(stat(path, &status) == 0 && status.st_mode & 0o777 == 0o600)
  }

  @Test func aDeviceIsWrittenAndNotReplaced() throws {
    let file = try OutputFile("/dev/null")
    try file.write([1, 2, 3])
    try file.commit()
    var status = stat()
    #expect(stat("/dev/null", &status) == 0 && status.st_mode & S_IFMT == S_IFCHR)
  }

  @Test func aHyphenIsStdout() async throws {
    let orders = "\(folder)/orders.csv"
    try OutputFile.write(Array("op,id,side,price,qty\nL,1,B,99,20\n".utf8), to: orders)
    let run = try await rialto("replay", orders, "--book", "-")
    #expect(run.code == 0 && run.output == "side,price,orders,qty\nB,99,1,20\n", "\(run)")
  }

  @Test func failuresNameTheFile() {
    #expect {
      try OutputFile("\(self.folder)/none/out.csv")
    } throws: { error in
      "\(error)".hasPrefix("cannot write \(self.folder)/none/out.csv: No such file or directory")
    }
    #expect {
      try Files.read("\(self.folder)/none.csv")
    } throws: { error in
      "\(error)".hasPrefix("cannot read \(self.folder)/none.csv: No such file or directory")
    }
    #expect(throws: CommandError.self) { try Files.read(self.folder) }
  }

  @Test(.enabled(if: access("/dev/shm", W_OK) == 0, "needs /dev/shm"))
  func aRegularFileUnderDevOrProcIsReplaced() throws {
    for path in ["/dev/shm/rialto-\(UUID())", "/proc/self/root\(folder)/out"] {
      defer { unlink(path) }
      for text in ["old", "new"] { try OutputFile.write(Array(text.utf8), to: path) }
      #expect(try Files.read(path) == Array("new".utf8), "\(path)")
    }
  }

  @Test func aLinkToAnOpenFileIsWrittenAndNotReplaced() throws {
    let (path, link) = ("\(folder)/log", "\(folder)/link")
    try OutputFile.write([1], to: path)
    let descriptor = open(path, O_WRONLY | O_APPEND)
    defer { close(descriptor) }
    #expect(symlink("/dev/fd/\(descriptor)", link) == 0)
    try OutputFile.write([2], to: link)
    #expect(try Files.read(path) == [1, 2])
  }

  @Test func stdoutHasSeveralNames() {
    for path in ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"] { #expect(Files.isStdout(path), "\(path)") }
    for path in ["1", "/dev/stderr", "/dev/null"] { #expect(!Files.isStdout(path), "\(path)") }
  }

  @Test func aBackupIsNotAppendedToAnOpenFile() async throws {
    try OutputFile.write([1], to: "\(folder)/old")
    let run = try await shell(#""$0" backup --force /dev/fd/3 --data "$1" 3>>"$1/old""#, [folder])
    #expect(run.code == 2 && run.errors.contains("an open file that is not empty"), "\(run)")
  }

  @Test func aBackupIntoAnEmptyOpenFileNeedsNoForce() async throws {
    let run = try await shell(#""$0" backup /dev/fd/3 --data "$1/none" 3>"$1/new""#, [folder])
    #expect(run.errors.contains("/none") && !run.errors.contains("--force"), "\(run)")
  }
}
