import Foundation
import TestSupport
import Testing

@testable import CommandSupport
@testable import Directories

/// The FIX ports of a local cluster, and the QuickFIX settings that list them.
@Suite(.takesTurns, .endsIfItHangs) struct InitiatorSettingsTests {
  private func ports(_ run: CommandOutcome) throws -> [String] {
    try #require(try run.json()["nodes"] as? [[String: Any]]).compactMap { $0["fix"] as? String }
  }

  /// Reads the addresses as QuickFIX does: up to the first number that is missing.
  private func listed(in path: String) throws -> [String] {
    let lines = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
    var found: [String] = []
    func value(_ name: String) -> Substring? {
      let key = name + (found.isEmpty ? "=" : "\(found.count)=")
      return lines.first { $0.hasPrefix(key) }?.dropFirst(key.count)
    }
    while let host = value("SocketConnectHost"), let port = value("SocketConnectPort") {
      found.append("\(host):\(port)")
    }
    return found
  }

  @Test func theFileFollowsTheNodes() async throws {
    try await BackgroundCluster.with { cluster in
      let up = try await cluster.run("up", "--nodes", "2", "--fix", "--json")
      let (first, path) = (try ports(up), try #require(try up.json()["fix_settings"] as? String))
      #expect(Set(first).count == 2 && up.errors.contains("QuickFIX settings: \(path)"), "\(up)")
      #expect(try listed(in: path) == first)

      #expect(try await cluster.run("add", "n3").code == 0)
      let all = try ports(await cluster.run("status", "--json"))
      #expect(try all.count == 3 && listed(in: path) == all)
      #expect(try await cluster.run("remove", "n1").code == 0)
      #expect(try listed(in: path) == Array(all.dropFirst()))

      #expect(try await cluster.run("kill", "n2").code == 0)
      #expect(try ports(await cluster.run("up", "--no-http", "--json")) == Array(all.dropFirst()))
      #expect(try await cluster.run("down").code == 0)
      let without = try await cluster.run("up", "--no-fix", "--json")
      #expect(try ports(without).isEmpty && without.json()["fix_settings"] is NSNull)
      #expect(try await cluster.run("up", "--fix").errors.contains("--fix has no effect on the running nodes"))
    }
  }

  @Test func anInstalledDictionaryIsFound() throws {
    let prefix = try TemporaryDirectory()
    for folder in ["/bin", "/share/quickfix"] {
      try FileManager.default.createDirectory(atPath: prefix.path + folder, withIntermediateDirectories: true)
    }
    let file = URL(fileURLWithPath: prefix.path + "/share/quickfix/FIX44.xml")
    try Data("ours".utf8).write(to: file)
    for environment in [["PATH": "/none/bin:\(prefix.path)/bin/"], ["VIRTUAL_ENV": prefix.path]] {
      let found = try #require(InitiatorSettings.findDictionary(environment: environment))
      #expect(try String(contentsOfFile: found, encoding: .utf8) == "ours")
    }
  }

  @Test func theFileSaysWhatItLacks() {
    let text = InitiatorSettings(folder: "/a", addresses: [], dictionary: nil, hasDemoKeys: false).text
    #expect(text.contains("\nDataDictionary=FIX44.xml\n") && text.contains("# Note: found no FIX44.xml"))
    #expect(!text.contains("demo-7") && text.contains("`rialto account add`"))
  }
}
