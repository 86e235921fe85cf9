import Foundation
import FoundationNetworking
import TestSupport
import Testing

@testable import CommandSupport

/// A node or a gateway keeps running when nothing reads its output.
@Suite(.takesTurns, .endsIfItHangs) struct StalledReaderTests {
  @Test func linesAreWrittenInOrderOrCounted() async throws {
    let pipe = Pipe()
    let queue = LineQueue(pipe.fileHandleForWriting.fileDescriptor)
    let (count, padding) = (2 * LineQueue.bytesMax / 1_000, String(repeating: "x", count: 1_000))
    for number in 0..<count { queue.add("\(number) \(padding)") }
    #expect(queue.dropped > 0)
    var bytes = Data()
    while !String(decoding: bytes.suffix(20), as: UTF8.self).hasSuffix("too slow\n") {
      bytes += pipe.fileHandleForReading.availableData
    }
    let lines = bytes.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0.prefix(40), as: UTF8.self) }
    #expect(lines.dropLast().map { Int($0.prefix { $0 != " " }) } == Array(0..<count - Int(queue.dropped)))
    #expect(lines.last?.hasPrefix("warning: \(queue.dropped.grouped) lines dropped") == true)
  }

  @Test func aGatewayAnswersAndStopsWithAFullPipe() async throws {
    let (folder, port) = (try TemporaryDirectory(), try ReservedPort())
    defer { withExtendedLifetime((folder, port)) {} }
    // The shell holds both ends of the pipe, and fills it before the gateway starts.
    let script = """
      mkfifo "$1/pipe"; exec 3<>"$1/pipe"
      dd if=/dev/zero of="$1/pipe" bs=1 oflag=nonblock 2>/dev/null
      exec "$0" gateway --insecure --http 127.0.0.1:0 --to "$2" --json --log-level debug 2>&3
      """
    let gateway = try RialtoProcess([folder.path, port.address.description], shell: script)
    try await eventually("it listens") { gateway.output.hasSuffix("\n") }
    let place = try #require(try gateway.output.jsonLines().first?["http"] as? String)
    let (data, _) = try await URLSession.shared.data(from: try #require(URL(string: "http://\(place)/metrics")))
    #expect(String(decoding: data, as: UTF8.self).contains("\nrialto_log_dropped_lines_total "))
    gateway.signal(SIGTERM)
    #expect(try await gateway.exitCode() == 0)
  }
}
