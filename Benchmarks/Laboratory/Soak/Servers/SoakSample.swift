import Measuring

/// The resource use of a soak's servers at one moment.
struct SoakSample: Sendable {
  struct Measure: Sendable {
    let key: String
    let label: String
    let isBytes: Bool
    let take: @Sendable (SoakServers) -> UInt64
  }

  static let measures = [
    Measure(key: "rss", label: "n1 memory", isBytes: true) { memory($0.nodes[0]) },
    Measure(key: "files", label: "n1 files", isBytes: false) { files($0.nodes[0]) },
    Measure(key: "disk", label: "n1 disk", isBytes: true) { disk($0.nodes[0]) },
    Measure(key: "others_disk", label: "others' disk", isBytes: true) { $0.nodes.dropFirst().map(disk).max() ?? 0 },
    Measure(key: "gateway_rss", label: "gateway memory", isBytes: true) { memory($0.gateway) },
    Measure(key: "gateway_files", label: "gateway files", isBytes: false) { files($0.gateway) },
  ]

  let second: Int
  /// One for each of `measures`.
  let values: [UInt64]

  /// Divides a run into periods of equal length.
  /// - Returns: the end of each, with its medians.
  static func medians(of samples: [SoakSample], periods: Int) -> [SoakSample] {
    (0..<periods).compactMap { period in
      let part = samples[samples.count * period / periods..<samples.count * (period + 1) / periods]
      return part.last.map { last in
        let values = measures.indices.map { index in part.map { $0.values[index] }.sorted()[part.count / 2] }
        return SoakSample(second: last.second, values: values)
      }
    }
  }

  private static func memory(_ server: SoakServer) -> UInt64 {
    server.pid.flatMap { try? ProcessFigures($0) }?.residentBytes ?? 0
  }
  private static func files(_ server: SoakServer) -> UInt64 { UInt64(server.pid.map(ProcessFigures.openFiles) ?? 0) }
  private static func disk(_ server: SoakServer) -> UInt64 { DiskFigures.bytes(in: server.dataPath) }
}
