import Foundation
import Synchronization
import TestSupport
import Testing

@testable import Server

/// Files with keys and tokens are readable only by their owner.
@Suite(.takesTurns, .endsIfItHangs) struct SecretFileTests {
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

  @Test(arguments: [
    "key n1", "node --data n2 --listen 127.0.0.1:0 --expect 1 --cluster-secret n1/key",
    "node --data n2 --listen 127.0.0.1:0 --join n1/key", "node --data n2 --genesis g --key n1/key",
    "node --data n2 --genesis g --keys n1/key", "peer --dir p --join n1/key", "account list --keys n1/key",
    "gateway --insecure --to 127.0.0.1:1 --http 127.0.0.1:0 --tls-cert g --tls-key n1/key",
  ])
  func everyOptionRefusesASecretThatOthersCanRead(line: String) async throws {
    let prepare = "\"$0\" genesis --member n1=$(\"$0\" key n1) --out g && chmod 644 n1/key"
    let refused = try await shell("cd \"$1\" && \(prepare) && \"$0\" \(line)", [root])
    #expect(refused.code == 2 && refused.errors.contains("chmod 600 'n1/key'"), "\(refused)")
  }

  @Test func aKeyThatAVolumeHasOpenedToItsGroupBecomesPrivateAgain() async throws {
    let prepare = "\"$0\" key n1 && chmod 660 n1/key n1/token"
    _ = try await shell("cd \"$1\" && \(prepare) && \"$0\" node --data n1", [root])
    #expect(mode(root + "/n1/key") == 0o600 && mode(root + "/n1/token") == 0o600)
  }

  @Test func whyItCannotBeWrittenIsSaid() throws {
    try Data().write(to: URL(fileURLWithPath: root + "/file"))
    let refused = #expect(throws: StartError.self) { try KeyFile.loadOrCreate(self.root + "/file/key") }
    #expect(refused?.description.contains("cannot write \(root)/file/key: Not a directory") == true)
  }
}
