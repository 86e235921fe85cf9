import CommandSupport
import Flow
import RialtoClient

/// Reads the files of one recorded market.
enum MarketFiles {
  /// For each file, also when it is unpacked.
  static let bytesMax = 4 << 30

  /// Files of one kind and candle length are joined, and others follow one another.
  /// - Throws: for a file that cannot be read, and for files of different kinds that overlap.
  static func read(_ paths: [String], of pair: String, _ reading: FileReading) throws -> PricePath {
    var (kinds, points) = ([[Recording]](), 0)
    for path in paths {
      let recording = try read(path, of: pair, reading, pointsMax: Recording.pointsMax - points)
      points += recording.pointCount
      if let index = kinds.firstIndex(where: { kind(of: $0[0]) == kind(of: recording) }) {
        kinds[index].append(recording)
      } else {
        kinds.append([recording])
      }
    }
    if paths.count > 1 { try AvailableMemory.require(2 * points * Recording.pointBytes, "\(pair) has many rows") }
    let parts = kinds.map { join($0, of: pair) }.sorted(on: \.span.lowerBound)
    for (earlier, later) in zip(parts, parts.dropFirst()) where earlier.span.overlaps(later.span) {
      throw CommandError(
        "\(pair) has both \(kind(of: earlier)) and \(kind(of: later)) for \(later.span.lowerBound.timeText)",
        advice: "leave one of these files out")
    }
    return PricePath(parts)
  }

  private static func join(_ files: [Recording], of pair: String) -> Recording {
    guard files.count > 1 else { return files[0] }
    let joined = Recording(joining: files)
    warnOfUnevenGaps(in: joined, "the files of \(pair)")
    return joined
  }

  private static func read(_ path: String, of pair: String, _ reading: FileReading, pointsMax: Int) throws -> Recording
  {
    var (reader, progress) = (RecordingReader(pair: pair, reading: reading), ProgressLine())
    defer { progress.clear() }
    let file = try LargeFile(path)
    // The points need their room twice while their array grows, and while it is sorted.
    let room = AvailableMemory.now(isGrowing: true)
    let limit = "\((Recording.pointsMax / 4).grouped) candles or \(Recording.pointsMax.grouped) trades"
    let tooMany = CommandError(
      "with \(path), \(pair) is beyond the limit of \(limit)", advice: "take a shorter time, or longer candles")
    do {
      try file.read(bytesMax: bytesMax) { piece in
        try reader.append(piece)
        guard reader.pointCount <= pointsMax else { throw tooMany }
        guard 2 * reader.pointCount * Recording.pointBytes <= room.bytes else {
          throw room.refusal("\(path) has more than \(reader.rowCount.grouped) rows")
        }
        guard reader.conversionBytes <= room.bytes else { throw room.refusal("\(path) is JSON, which is read whole,") }
        progress.show("reading \(path): \(reader.rowCount.grouped) rows" + (file.percent.map { ", \($0) %" } ?? ""))
      }
      let recording = try reader.finish()
      guard recording.pointCount <= pointsMax else { throw tooMany }
      progress.clear()
      describe(recording, path, reader)
      return recording
    } catch let error as FlowFileError {
      if case .columns(let names)? = error.remedy, names != reading.columns {
        let option = FileReading.option("--columns", names)
        throw CommandError("\(path):\(error)", advice: "if this is what the file means, run it again with \(option)")
      }
      let formats = "the demo reads CSV and JSON in UTF-8; convert a file of another format, such as Feather or Parquet"
      throw CommandError("\(path):\(error)", advice: reader.rowCount == 0 ? formats : nil)
    }
  }

  /// Lets the user see that the file was understood.
  private static func describe(_ recording: Recording, _ path: String, _ reader: RecordingReader) {
    guard let all = recording.piece(recording.span, lot: 1) else { return }
    let (high, low) = (Amount(recorded: all.high), Amount(recorded: all.low))
    let last = recording.opening(by: recording.span.upperBound)
    Output.note(
      "\(path): \(reader.rowCount.counted("row")), \(kind(of: recording)), \(recording.span.lowerBound.timeText) to "
        + "\(last.timeText), high \(high), low \(low)")
    Output.note("\(path): \(reader.columnSummary)")
    for warning in reader.warnings { Output.warning("\(path): \(warning)") }
    warn(of: recording.grid.repeated, path) { "left out \($0) whose time a later row has too" }
    warnOfUnevenGaps(in: recording, path)
  }

  private static func warnOfUnevenGaps(in recording: Recording, _ source: String) {
    warn(of: recording.grid.moved, source) { "the gaps are uneven; moved \($0) into step with the other candles" }
    warn(of: recording.grid.overlapping, source) { "the gaps are uneven; left out \($0) within another candle" }
  }

  private static func warn(of rows: CandleGrid.Rows, _ source: String, _ text: (String) -> String) {
    guard rows.count > 0 else { return }
    let first = (rows.count == 1 ? "at " : "the first at ") + rows.first.timeText
    Output.warning("\(source): \(text(rows.count.counted("row"))) (\(first))")
  }

  private static func kind(of recording: Recording) -> String {
    recording.isOfTrades ? "trades" : "candles of \(TimeSpan(milliseconds: UInt64(recording.candleMilliseconds)).words)"
  }
}
