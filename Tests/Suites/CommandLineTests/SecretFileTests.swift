import Foundation
import Synchronization
import TestSupport
import Testing

@testable import Server

/// Files with keys and tokens are readable only by their owner.
@Suite(.takesTurns) struct SecretFileTests {
  private let folder: TemporaryDirectory
  private var root: String { folder.path }

  init() throws { folder = try TemporaryDirectory() }

  private func mode(_ path: String) -> mode_t? {
    var status = stat()
    return stat(path, &status) == 0 ? status.st_mode & 0o777 : nil
  }

  @Test func nobodyElseReadsASecretWhileItIsWritten() throws {
    let isDone = Mutex(false)
    let exposed = Mutex<[String]>([])
    let seen = Mutex(0)
    let watcher = Thread { [root] in
      while !isDone.withLock({ $0 }) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: root)) ?? [] {
          var status = stat()
          guard stat(root + "/" + name, &status) == 0 else { continue }
          seen.withLock { $0 += 1 }
          if status.st_mode & 0o077 != 0 { exposed.withLock { $0.append(name) } }
        }
      }
    }
    watcher.start()
    for number in 0..<200 { #expect(try SecretFile.create(root + "/\(number)", "secret")) }
    while seen.withLock({ $0 }) == 0 { usleep(1_000) }
    isDone.withLock { $0 = true }
    #expect(exposed.withLock { $0 }.isEmpty)
    #expect(try FileManager.default.contentsOfDirectory(atPath: root).count == 200, "nothing else is left")
  }

  @Test func theFirstOneCounts() throws {
    let path = root + "/new/key"
    let keys = Mutex<Set<String>>([])
    DispatchQueue.concurrentPerform(iterations: 32) { _ in
      let key = try? KeyFile.loadOrCreate(path).publicKey
      keys.withLock { _ = $0.insert("\(String(describing: key))") }
    }
    #expect(keys.withLock { $0 } == ["\(String(describing: try KeyFile.load(path).publicKey as Any?))"])
    let token = try TokenFile.loadOrCreate(root + "/new")
    #expect(try TokenFile.loadOrCreate(root + "/new") == token)
    #expect(mode(path) == 0o600 && mode(root + "/new/token") == 0o600)
    #expect(try !SecretFile.create(path, "another"))
  }

  @Test func othersWhoCanReadItAreMentioned() async throws {
    let key = try await rialto("key", root + "/n1")
    #expect(key.code == 0 && key.errors.isEmpty, "\(key.errors)")
    chmod(root + "/n1/key", 0o644)
    let again = try await rialto("key", root + "/n1")
    #expect(again.code == 0 && again.output == key.output)
    #expect(again.errors.contains("other users can read") && again.errors.contains("chmod 600 '\(root)/n1/key'"))
  }

  @Test func whyItCannotBeWrittenIsSaid() throws {
    try Data().write(to: URL(fileURLWithPath: root + "/file"))
    let refused = #expect(throws: StartError.self) { try KeyFile.loadOrCreate(self.root + "/file/key") }
    #expect(refused?.description.contains("cannot write \(root)/file/key: Not a directory") == true)
  }
}
