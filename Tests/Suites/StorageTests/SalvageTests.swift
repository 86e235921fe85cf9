import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

@testable import Storage

/// Whichever pages of a file are lost, a new file with all the remaining data replaces it.
@Suite(.takesTurns) struct SalvageTests {
  private static let batches: [Batch] = {
    var log = LogWriter(seed: 8)
    return (0..<90).map { log.batch(UInt32($0 % 3), entries: 20) }
  }()

  /// A file with something in most of its tables.
  private func fixture() throws -> [UInt8] {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    try store.log.commit(
      batches: Self.batches, records: [("newest", [1]), ("long", [UInt8](repeating: 7, count: 20_000))])
    try store.history.writeHistory(History.runs(seed: 3, entries: 600).runs)
    store.close(checkpointingWAL: true)
    return try fileBytes(directory.database)
  }

  /// - Returns: a file with zeros in the place of some pages, the first of which is number 0.
  private func directory(_ file: [UInt8], without pages: Range<Int>) throws -> TemporaryDirectory {
    var file = file
    let lost = pages.lowerBound * Store.pageBytes..<min(file.count, pages.upperBound * Store.pageBytes)
    file.replaceSubrange(lost, with: [UInt8](Data(count: lost.count)))
    let directory = try TemporaryDirectory()
    try write(file, to: directory.database)
    return directory
  }

  private func salvage(_ directory: TemporaryDirectory) throws -> Salvage {
    try Salvager.salvage(directory: directory.path, identity: .ours) { _, _ in }
  }

  @Test(.needsOptimisedCode, arguments: [1, 3]) func whicheverPageIsLostTheRestIsKept(count: Int) throws {
    let file = try fixture()
    for page in stride(from: 1, to: file.count / Store.pageBytes, by: count) {
      let directory = try directory(file, without: page..<page + count)
      let salvage = try salvage(directory)
      let store = try directory.open()
      try store.reader.checkPages(bytesMax: .max)
      #expect(store.reader.pageDamage == nil, "page \(page)")
      for (key, value) in [("newest", [1]), ("long", [UInt8](repeating: 7, count: 20_000))] {
        let found = try store.reader.record(key)
        #expect(found == value || found == nil && salvage.areRecordsDamaged, "page \(page), \(key)")
      }
      let (recovered, report) = try store.recovered()
      let isWhole = recovered.sealed == Self.batches.sealed
      #expect(isWhole != salvage.isLogDamaged, "page \(page): \(report.damages)")
      // What is lost of the tables is derived again, from the start on.
      #expect(try store.reader.order(Dot(origin: OriginIndex(0), sequence: 1)) == nil)
      #expect(salvage.emptied.isEmpty || store.reader.counts().entries == 0 || !salvage.emptied.contains("orders"))
    }
  }

  /// Nothing is salvaged from somebody else's file, nor from one that is no database.
  @Test func whatIsNotOursStays() throws {
    let file = try fixture()
    for (pages, identity) in [
      (0..<1, StoreIdentity.ours), (20..<21, StoreIdentity(cluster: .zero, node: StoreIdentity.ours.node)),
    ] {
      let directory = try directory(file, without: pages)
      let before = try fileBytes(directory.database)
      #expect(throws: StoreError.self) {
        _ = try Salvager.salvage(directory: directory.path, identity: identity) { _, _ in }
      }
      #expect(try fileBytes(directory.database) == before)
    }
  }

  @Test func aLostPageIsNoticedByLookingAtTheWholeFile() throws {
    let file = try fixture()
    let last = file.count / Store.pageBytes - 1
    let sound = try directory(file, without: 0..<0)
    let store = try sound.open()
    try store.reader.checkPages(bytesMax: .max)
    let damaged = try directory(file, without: last..<last + 1)
    let error = storeError { try damaged.open().reader.checkPages(bytesMax: .max) }
    guard case .corrupt? = error else {
      Issue.record("\(String(describing: error))")
      return
    }
  }
}
