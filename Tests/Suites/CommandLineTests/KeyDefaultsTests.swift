import CommandSupport
import RialtoClient
import TestSupport
import Testing

@Suite(.takesTurns, .endsIfItHangs) struct KeyDefaultsTests {
  @Test func aKeyMayPayOnlyOnRequest() async throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/keys"
    for options in [[], ["--scopes", "read,trade"]] as [[String]] {
      let run = try await rialto(["account", "add", "bot", "--account", "7", "--keys", path] + options)
      #expect(run.code == 0 && !run.errors.contains("warning"), "\(run)")
    }
    let scopes = try AccountKeyFile.load(path).map(\.scopes.words)
    #expect(scopes == [["read", "orders"], ["read", "trade"]])
    withExtendedLifetime(directory) {}
  }
}
