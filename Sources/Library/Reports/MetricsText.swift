import Formats
import RialtoClient

/// Metrics in Prometheus' text format 0.0.4.
package struct MetricsText {
  package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

  package typealias Labels = KeyValuePairs<String, String>

  package private(set) var text = ""

  package init() {}

  package mutating func gauge(_ name: String, _ help: String, _ value: some BinaryInteger) {
    family(name, "gauge", help, [([:], "\(value)")])
  }

  package mutating func gauge(_ name: String, _ help: String, _ value: Bool) { gauge(name, help, value ? 1 : 0) }

  /// A metric with a sample for each set of labels.
  package mutating func family(
    _ name: String, _ type: String, _ help: String, _ samples: [(labels: Labels, value: String)]
  ) {
    text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n"
    for (labels, value) in samples { sample(name, labels, value) }
  }

  mutating func histogram(_ name: String, _ help: String, _ durations: DurationCounts) {
    family(name, "histogram", help, [])
    var count: UInt64 = 0
    for (bound, more) in zip(durations.boundsMicroseconds.map(Self.seconds) + ["+Inf"], durations.counts) {
      count &+= more
      sample(name + "_bucket", ["le": bound], "\(count)")
    }
    sample(name + "_sum", [:], Self.seconds(durations.sumMicroseconds))
    sample(name + "_count", [:], "\(count)")
  }

  private mutating func sample(_ name: String, _ labels: Labels, _ value: String) {
    // A printable text needs the same quotes and escapes here as in JSON.
    let pairs = labels.map { key, value in "\(key)=" + JSON(string: value.printable).text }
    text += name + (pairs.isEmpty ? "" : "{" + pairs.joined(separator: ",") + "}") + " \(value)\n"
  }

  /// Exact, and without zeros at the end: `0.0025`, `5`.
  static func seconds(_ microseconds: UInt64) -> String {
    var fraction = "\(1_000_000 + microseconds % 1_000_000)".dropFirst()
    while fraction.last == "0" { fraction.removeLast() }
    return "\(microseconds / 1_000_000)" + (fraction.isEmpty ? "" : "." + fraction)
  }
}
