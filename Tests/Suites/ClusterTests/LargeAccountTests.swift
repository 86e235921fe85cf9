import Exporting
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport

/// Account ids so large that a JSON parser would round them.
@Suite(.takesTurns, .endsIfItHangs) struct LargeAccountTests {
  private let large = "9007199254740993"

  @Test func commandsExportsAndRoutesGiveThemAsText() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      let node = try cluster.address("n1")
      func output(_ line: String) async throws -> String {
        let outcome = try await rialto(line.split(separator: " ").map(String.init))
        #expect(outcome.code == 0, "\(outcome)")
        return outcome.output
      }
      let both = #""account":\#(large),"account_text":"\#(large)""#
      for command in ["funds deposit 5 USD --id d", "funds show", "funds history", "funds statement", "account show"] {
        #expect(try await output("\(command) --account \(large) --json --to \(node)").contains(both), "\(command)")
      }
      #expect(try await output("log \(node) --json").contains(both))
      let plain = try await output("export transfers --to \(node)")
      let wide = try await output("export transfers --account-text --to \(node)")
      #expect(wide != plain && wide.replacing(#""to_account_text":"\#(large)","#, with: "") == plain)
      try await cluster.withGateway(at: "n1") { http in
        let terms = try await http.ask("GET", "/rialto/v1/account", "account=\(large)", as: 0)
        let transfer = try await http.ask("GET", "/rialto/v1/transfers", "type=DEPOSIT&id=d&account=\(large)", as: 0)
        for reply in [terms, transfer] { #expect(reply["accountText"] == large, "\(reply)") }
      }
    }
  }

  @Test func anExportTakesNoStringForAnAccount() {
    let line = #"{"id":",\"account\":1,","action":"account","symbol":",account","account":null,"x":"a,,"}"# + "\n"
    for text in [line, ""] { #expect(ExportText.addingAccountText(to: text) == text) }
  }
}
