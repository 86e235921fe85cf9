import ArgumentParser
import Primitives
import Replica

/// The options of `node` and `cluster` that set when a slow writer is dropped and an unreachable member is removed.
package struct WriterOptions: ParsableArguments, ReviewsOptions {
  private static let dropMilliseconds: ClosedRange<UInt64> = 10...60_000
  private static let removeMilliseconds: ClosedRange<UInt64> = 1_000...1_000 * 86_400_000

  @Option(
    help: ArgumentHelp(
      """
      Drop a writer (a member that accepts orders) once it has delayed finality for this long, and for ten times as \
      long as the other writers need. Finality then stops waiting for it. It stays a member, and accepts orders again \
      once it keeps up. (default: 50ms)
      """, valueName: "time"), transform: TimeSpan.parse)
  var dropAfter: TimeSpan?
  @Option(
    help: ArgumentHelp("Remove a member that has been unreachable for this long. (default: 1h)", valueName: "time"),
    transform: TimeSpan.parse)
  var removeAfter: TimeSpan?
  @Option(
    help: ArgumentHelp(
      """
      Never remove an unreachable member if fewer members than this would remain. (default: the number of founding \
      members, at least 3)
      """,
      valueName: "count"))
  var membersMin: Int?

  package init() {}

  package func validate() throws {
    if let dropAfter, !Self.dropMilliseconds.contains(dropAfter.milliseconds) {
      throw ValidationError("--drop-after must be between 10ms and 1m")
    }
    if let removeAfter, !Self.removeMilliseconds.contains(removeAfter.milliseconds) {
      throw ValidationError("--remove-after must be between 1s and 1000d")
    }
    if let membersMin, !(1...Limits.membersMax).contains(membersMin) {
      throw ValidationError("--members-min must be between 1 and \(Limits.membersMax)")
    }
  }

  package var configuration: WriterConfiguration {
    var configuration = WriterConfiguration()
    if let dropAfter { configuration.dropAfterMicroseconds = dropAfter.milliseconds * 1_000 }
    if let removeAfter { configuration.removeAfterMicroseconds = removeAfter.milliseconds * 1_000 }
    configuration.membersMin = membersMin
    return configuration
  }

  /// The values that were given, by option, for the command line of a node.
  package var given: [String: String] {
    [
      "--drop-after": dropAfter?.description, "--remove-after": removeAfter?.description,
      "--members-min": membersMin?.description,
    ].compactMapValues(\.self)
  }

  package func review(_ options: inout OptionReview) {
    options.doubtsMinutes(of: "remove-after")
  }
}

extension ClusterDirectory {
  package func set(_ writers: WriterOptions) throws { try set(nodeOptions: writers.given) }
}
