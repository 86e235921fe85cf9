import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory

@Suite("The disks and links of a soak", .takesTurns)
struct SoakMachineTests {
  private let directory: TemporaryDirectory
  private let machines: [SoakMachine]

  init() async throws {
    directory = try TemporaryDirectory()
    let path = directory.path
    let library = try #require(await SoakMachine.compileLibrary(in: path))
    machines = try (1...2).map { try SoakMachine("n\($0)", number: $0, in: path, library: library) }
    try FileManager.default.createDirectory(atPath: path + "/n1/journal", withIntermediateDirectories: true)
  }

  /// Runs Python in place of the first node.
  private func start(_ script: String) throws -> RunningCommand {
    try RunningCommand(
      "/usr/bin/env", machines[0].boot() + ["python3", "-uc", script], outputPath: nil,
      messagesPath: directory.path + "/messages")
  }

  @Test func aPowerCutLosesOnlyUnsyncedWrites() async throws {
    let script = """
      import os
      file = os.open(os.environ['SOAK_DATA'] + '/journal/0', os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
      os.pwrite(file, b'a' * 8192, 0)
      os.fdatasync(file)
      os.pwrite(file, b'b' * 8192, 4096)
      """
    let (old, new) = (UInt8(ascii: "a"), UInt8(ascii: "b"))
    var (random, losses) = (SeededGenerator(seed: 1), [UnsyncedWrites.Loss]())
    for _ in 0..<20 {
      try await start(script).finish(seconds: 60)
      let loss = try machines[0].loseUnsyncedWrites(&random).first?.loss ?? .init()
      let bytes = try Data(contentsOf: URL(fileURLWithPath: directory.path + "/n1/journal/0"))
      #expect(bytes.prefix(4_096).count { $0 == old } == 4_096)
      #expect(bytes.prefix(8_192).count { $0 == old || $0 == new } == 8_192)
      #expect(bytes.count { $0 == new } == 8_192 - loss.bytes)
      losses.append(loss)
    }
    #expect(losses.contains(.init(bytes: 8_192)) && losses.contains { $0.tornWrites == 1 })
  }

  @Test func aCutHoldsOneDirectionUntilItEnds() async throws {
    try machines[0].cut(towards: [machines[1]])
    let command = try start(
      """
      import os, select, socket
      listener = socket.create_server(('127.0.1.2', 0))
      near = socket.create_connection(listener.getsockname())
      far = listener.accept()[0]
      os.write(near.fileno(), b'out')
      os.write(far.fileno(), b'in')
      assert near.recv(9) == b'in'
      near.close()
      assert not select.select([far], [], [], 0.1)[0]
      print('held')
      assert far.makefile().read() == 'out'
      """)
    try await wait(for: "the cut", everyMilliseconds: 10) { !command.lastMessages.isEmpty }
    try machines[0].cut(towards: [])
    try await command.finish(seconds: 60)
  }

  @Test func aClientChecksTheCertificateAndItsAddress() async throws {
    let own = try SoakCertificate(host: "127.0.1.1", path: directory.path + "/n1.pem")
    let other = try SoakCertificate(host: "127.0.1.1", path: directory.path + "/other.pem")
    for (host, trusted, isGood) in [("127.0.1.1", own, true), ("127.0.1.1", other, false), ("127.0.1.2", own, false)] {
      let server = try start(
        """
        import os, socket, ssl
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(os.environ['SOAK_DATA'] + '.pem')
        listener = socket.create_server(('\(host)', 0))
        print(listener.getsockname()[1])
        context.wrap_socket(listener.accept()[0], server_side=True)
        """)
      defer { server.stop() }
      try await wait(for: "a port", everyMilliseconds: 10) { !server.lastMessages.isEmpty }
      let address = Address(host: host, port: try #require(UInt16(server.lastMessages)))
      do {
        _ = try TLSSocket(address, trusting: trusted)
        #expect(isGood)
      } catch is MalformedAnswer {
        #expect(!isGood)
      }
    }
  }
}
