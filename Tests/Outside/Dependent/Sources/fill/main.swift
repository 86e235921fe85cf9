import Foundation
import RialtoPeer

// Usage: fill FOLDER, where the folder is a small file system of its own.
// It checks that a full disk throws, and that a peer leaves the settings of the process as they were.
let folder = CommandLine.arguments[1]

/// Signal handlers, umask and limits. SwiftNIO ignores SIGPIPE, and glibc has signals above 31.
func settings() throws -> [String] {
  let handlers = (1...31).filter { $0 != SIGPIPE }.map { number in
    var action = sigaction()
    sigaction(number, nil, &action)
    return "\(number): \(unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self))"
  }
  let mask = umask(0o022)
  umask(mask)
  let limits = try FileHandle(forReadingAtPath: "/proc/self/limits")!.readToEnd()!
  return handlers + ["\(mask)", String(decoding: limits, as: UTF8.self)]
}

@MainActor func expectFullDisk(_ what: String, _ body: @MainActor () async throws -> Void) async {
  do {
    try await body()
    fatalError("\(what) did not throw")
  } catch {
    print("\(what): \(error)")
    precondition("\(error)".contains("full") || "\(error)".contains("No space"))
  }
}

let before = try settings()
let peer = try await Peer.start(in: folder + "/cluster")
let tea = try await peer.client.execute(.instrument(Instrument(symbol: Symbol("TEA-USD")!))).acceptance.dot
let order = Order(instrument: tea, account: peer.client.account, side: .sell, priceTicks: 250, quantityLots: 5)

let filler = open(folder + "/filler", O_WRONLY | O_CREAT, 0o600)
let page = [UInt8](repeating: 1, count: 4_096)
while write(filler, page, page.count) > 0 {}
close(filler)
await expectFullDisk("submit") {
  for _ in 0..<10_000 { _ = try await peer.client.submit(Array(repeating: .order(order), count: 100)) }
}
await expectFullDisk("waitUntilStopped") { try await peer.waitUntilStopped() }
let rest = open(folder + "/filler", O_WRONLY | O_APPEND)
while write(rest, page, page.count) > 0 {}
close(rest)
await expectFullDisk("start") { _ = try await Peer.start(in: folder + "/other") }

unlink(folder + "/filler")
let resumed = try await Peer.start(in: folder + "/cluster")
guard case .accepted = try await resumed.client.submit([.order(order)])[0] else { fatalError("refused") }
try await resumed.leave()
let after = try settings()
precondition(after == before, "changed: \(after.filter { !before.contains($0) })")
