import TestSupport
import Testing

@Suite(.takesTurns) struct UnreadOptionsTests {
  @Test func findsOptionsThatAreOnlyDeclaredOrChecked() {
    let text = """
      struct Waiting: ParsableArguments {
        @Option var timeout = 1
      }
      struct Pay: ParsableCommand {
        @Option(
          help: "The count.")
        var count = 1
        @Flag var json = false
        @Option var rate = 1
        @OptionGroup var waiting: Waiting
        func validate() throws { try check(count) }
        func run() { send(json: other.json, waiting.timeout) }
      }
      struct Show: ParsableCommand {
        @OptionGroup var waiting: Waiting
        func run() { waiting.connect() }
      }
      func pace(_ options: Pay) { sleep(options.rate) }
      """
    #expect(
      UnreadOptions(in: [SourceText(path: "a", text: text)]).faults == [
        "a: Show never reads waiting.timeout", "a: Pay never reads count", "a: Pay never reads json",
      ])
  }
}
