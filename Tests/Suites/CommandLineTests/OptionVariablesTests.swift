import ArgumentParser
import Primitives
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands

/// Options from the environment.
@Suite(.takesTurns, .endsIfItHangs) struct OptionVariablesTests {
  /// The command line after the variables have been added.
  private func line(_ text: String, _ environment: [String: String]) throws -> String {
    let words = text.split(separator: " ").map(String.init)
    let variables = OptionVariables(of: Rialto.self, words)
    return variables.adding(try variables.settings(in: environment, beside: words), to: words).joined(separator: " ")
  }

  @Test func variablesBecomeOptions() throws {
    #expect(try line("node", ["RIALTO_DATA": "a,b", "RIALTO_LISTEN": ""]) == "node --data=a,b")
    #expect(try line("node", ["RIALTO_PEER": "a:1, b:2,"]) == "node --peer=a:1 --peer=b:2")
    #expect(try line("node", ["RIALTO_SECURE": "True", "RIALTO_OBSERVE": "false"]) == "node --secure")
    #expect(try line("order place buy 1", ["RIALTO_PRICE": "-5"]) == "order place --price=-5 buy 1")
    #expect(try line("cluster", ["RIALTO_NODES": "5"]) == "cluster --nodes=5")
    #expect(try line("node", ["RIALTO_DIE_AT": "lease"]) == "node", "hidden options have none")
  }

  @Test func theCommandLineWins() throws {
    #expect(try line("node --peer c:3", ["RIALTO_PEER": "a:1,b:2"]) == "node --peer c:3")
    #expect(try line("status --to=c:3", ["RIALTO_TO": "a:1"]) == "status --to=c:3")
    #expect(try line("book --final", ["RIALTO_TENTATIVE": "true"]) == "book --final")
    for text in ["expel n1 --data d", "top --dir d", "account list --keys k", "flow random --out f"] {
      #expect(try line(text, ["RIALTO_TO": "a:1"]) == text)
    }
    #expect(try line("gateway --keys k", ["RIALTO_TO": "a:1"]) == "gateway --to=a:1 --keys k")
  }

  @Test func variablesWithAnotherMeaningAreLeftAlone() throws {
    let others = [
      "RIALTO_NAME": "n1", "RIALTO_DATA": "d", "RIALTO_KEYS": "k", "RIALTO_CLUSTER": "c", "RIALTO_PORT": "tcp://a:1",
    ]
    for text in ["invite", "account list", "status", "demo"] { #expect(try line(text, others) == text) }
    #expect(try line("node", ["RIALTO_KEY": "of-a-bot"]) == "node")
    #expect(try line("node", ["RIALTO_NODE_KEY": "k"]) == "node --key=k")
    #expect(try line("log d", ["RIALTO_TO": "a:1"]) == "log d")
    #expect(try line("invite", ["RIALTO_INVITE_NAME": "n4"]) == "invite --name=n4")
    #expect(try line("status", ["RIALTO_STATUS_CLUSTER": "1"]) == "status --cluster")
  }

  @Test func anyValueArrivesAsItIs() throws {
    let (alphabet, variables) = (Array("-=, \n'\"a1:é"), OptionVariables(of: Rialto.self, ["node"]))
    for seed in UInt64(1)...20 {
      var generator = SeededGenerator(seed: seed)
      let value = String((0...generator.next() % 8).map { _ in alphabet[Int(generator.next() % 11)] })
      let settings = try variables.settings(in: ["RIALTO_DATA": value], beside: ["node"])
      let command = try Rialto.parseAsRoot(NegativeNumbers.asValues(variables.adding(settings, to: ["node"])))
      #expect((command as? NodeCommand)?.data == value, "seed \(seed)")
    }
  }

  @Test(arguments: [
    ("RIALTO_JSON=perhaps", "status", "RIALTO_JSON must be true or false"),
    ("RIALTO_TO=127.0.0.1:none", "status", "--to is set by RIALTO_TO"),
    ("RIALTO_HTTP=8080", "gateway --to 127.0.0.1:1", "--http is set by RIALTO_HTTP"),
  ])
  func aBadValueNamesItsVariable(setting: String, command: String, text: String) async throws {
    let run = try await shell("\(setting) \"$0\" \(command)")
    #expect(run.code == 2 && run.errors.contains(text), "\(run)")
  }

  @Test func aSecretInPlaceOfAKeyFileIsNotRepeated() async throws {
    let run = try await shell(#"RIALTO_KEY_FILE=sesame "$0" status --to 127.0.0.1:1"#)
    #expect(run.code == 2 && run.errors.contains("RIALTO_KEY_FILE names no file"), "\(run)")
    #expect(!(run.output + run.errors).contains(/sesame|handshake/), "\(run)")
  }

  @Test func addressesMayLackAPortAndEndALine() {
    #expect(AddressList(argument: "a, b:2\r")?.words == ["a", "b:2"])
    for text in ["", "a,", "7001", "a:0", "a:"] { #expect(AddressList(argument: text) == nil, "\(text)") }
  }

  @Test func helpNamesTheVariables() async throws {
    let help = try await shell("RIALTO_JSON=perhaps \"$0\" invite --help")
    #expect(help.code == 0 && help.output.contains("--name is RIALTO_INVITE_NAME"), "\(help)")
  }

  @Test func aLocalClusterIgnoresTheSettingsOfANode() async throws {
    let folder = try TemporaryDirectory()
    let script = """
      export RIALTO_SECURE=true RIALTO_OBSERVE=true RIALTO_JOIN=/none RIALTO_DIR="$1/cluster"
      "$0" cluster up --nodes 1 && "$0" cluster status; code=$?
      "$0" cluster down; exit $code
      """
    let run = try await shell(script, [folder.path])
    #expect(run.code == 0, "\(run)")
    withExtendedLifetime(folder) {}
  }
}
