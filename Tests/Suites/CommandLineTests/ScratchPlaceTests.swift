import Foundation
import TestSupport
import Testing

@testable import Storage

/// The location of temporary files.
@Suite(.takesTurns) struct ScratchPlaceTests {
  @Test func whatIsInMemoryIsKnown() throws {
    let mounts = try String(contentsOfFile: "/proc/self/mounts", encoding: .utf8).split(separator: "\n")
      .map { $0.split(separator: " ") }
    // The last one mounted at a place is the one that is seen there.
    let types = Dictionary(mounts.map { ($0[1], $0[2]) }, uniquingKeysWith: { $1 })
    for (place, type) in types
    where ["tmpfs", "ext4", "proc", "xfs"].contains(type) && access(String(place), X_OK) == 0 {
      #expect(ScratchLocation.isInMemory("\(place)/none/of/these") == (type == "tmpfs"), "\(place): \(type)")
    }
  }

  @Test func aPathIsUsedOnce() {
    let paths = (0..<100).map { _ in ScratchLocation.path("name") }
    #expect(Set(paths).count == 100)
    #expect(paths.allSatisfy { $0.hasPrefix(ScratchLocation.parent + "/rialto-scratch-") && $0.contains("/name-") })
  }

  @Test func onlyADirectoryWhoseOwnerIsGoneIsRemoved() throws {
    let (folder, files) = (try TemporaryDirectory(), FileManager.default)
    let living = try #require(ScratchDirectory.create(in: folder.path))
    let paths = [living.path, folder.path + "/rialto-scratch-1", folder.path + "/other"].map { $0 + "/copy" }
    for path in paths { try files.createDirectory(atPath: path, withIntermediateDirectories: true) }
    try files.createSymbolicLink(atPath: folder.path + "/rialto-scratch-2", withDestinationPath: "other")
    try #require(ScratchDirectory.create(in: folder.path)).remove()
    #expect(paths.map(files.fileExists) == [true, false, true])
    living.remove()
    #expect(try files.contentsOfDirectory(atPath: folder.path).sorted() == ["other", "rialto-scratch-2"])
    withExtendedLifetime(folder) {}
  }
}
