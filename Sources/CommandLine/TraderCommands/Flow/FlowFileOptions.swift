import ArgumentParser
import CommandSupport
import Flow
import OrderBook
import Primitives
import Workloads

extension FlowFormat: ExpressibleByArgument {}

package struct FlowFileOptions: ParsableArguments {
  @Option(help: "Format of the file: csv, lobster (message files of LOBSTER), or auto.")
  var format: FlowFormat = .auto
  @Option(help: ArgumentHelp("Prices in the file are decimals, and this is one tick, such as 0.01.", valueName: "size"))
  var tick: String?
  @Option(
    help: ArgumentHelp(
      "Quantities in the file are decimals, and this is one lot, such as 0.00000001.", valueName: "size"))
  var lot: String?
  @Option(
    help: ArgumentHelp(
      """
      What the file's columns and words mean, where Rialto does not know them: pairs of Rialto's name and the file's, \
      such as qty=size,cancel=X,skip=venue; or a name for each column in turn, such as op,id,side,qty,price.
      """, valueName: "names"))
  var columns: String?
  @Option(
    help: ArgumentHelp(
      "Sort the rows by their times, which have this form: s, ms, us, ns, or a pattern such as '%d/%m/%Y %H:%M'.",
      valueName: "form"))
  var timeFormat: String?
  @Flag(help: "Let an id in the file be used again once its order is closed.") var reuseIds = false

  /// Memory for each row while it is sent: the driver looks up which orders the file has placed.
  private static let sendingBytes = 128

  package init() {}

  /// - Throws: if one is given, and there is no file.
  package func checkUnused() throws {
    if format != .auto || reuseIds || [tick, lot, columns, timeFormat].contains(where: { $0 != nil }) {
      throw ValidationError(
        "--format, --tick, --lot, --columns, --time-format and --reuse-ids are for a file, not for a random flow.")
    }
  }

  /// Reads and checks a flow file; its errors name file, line and column, and say what to do.
  func read(_ path: String) throws -> FlowContent {
    let name = path == "-" ? "stdin" : path
    let units = FlowUnits(
      tick: try tick.map { try InstrumentCommand.increment($0, "--tick") },
      lot: try lot.map { try InstrumentCommand.increment($0, "--lot") })
    let reading = try FileReading.given(columns: columns, timeFormat: timeFormat)
    let bytes = try Files.read(path)
    let room = AvailableMemory.now()
    func parse(_ reading: FileReading, _ units: FlowUnits) throws(FlowFileError) -> FlowContent {
      try FlowFile.read(
        bytes, format: format, units: units == FlowUnits() ? nil : units, reading: reading, memoryBytesMax: room.bytes)
    }
    do throws(FlowFileError) {
      let content = try parse(reading, units)
      for note in content.notes { Output.note("\(name): \(note)") }
      return content
    } catch {
      switch error.problem {
      case .tooLarge(let needed): throw room.refusal("\(name) needs \(needed.byteText) for its rows")
      // No line is at fault, and the reason says what to do.
      case .foreign, .empty: throw CommandError("\(name): \(error.reason)")
      default:
        let options = FlowFile.options(after: error, reading: reading, units: units) {
          (reading, units) throws(FlowFileError) in _ = try parse(reading, units)
        }
        for guess in options?.guesses ?? [] { Output.note("the options below also guess here: \(name):\(guess)") }
        let advice = options.map { Self.advice(options: $0.text) } ?? Self.advice(error.problem)
        throw CommandError("\(name):\(error)", advice: advice)
      }
    }
  }

  private static func advice(options: String) -> String {
    guard options.contains(FlowFile.placeholder + "=") else {
      return "nothing was applied; if this is what the file means, run it again with \(options)"
    }
    let meanings = FlowFile.meanings.joined(separator: ", ")
    return "nothing was applied; choose a \(FlowFile.placeholder) from \(meanings), and run it again with \(options)"
  }

  private static func advice(_ problem: FlowFileError.Problem) -> String {
    switch problem {
    case .decimal: "for decimals, say what one tick and one lot are: --tick 0.01 --lot 0.00000001"
    case .noHeader, .missingColumns:
      "a flow file is CSV in UTF-8, with one order, cancel or amend a row; name its columns with --columns, and "
        + "see `rialto replay --help`; nothing was applied"
    case .secondInstrument: "make one file for each instrument; nothing was applied"
    case .other: "nothing was applied"
    default: "correct the line and run it again; nothing was applied"
    }
  }

  /// As `read`, with operations as a cluster knows them.
  /// - Parameters:
  ///   - account: for operations that name none.
  ///   - run: a number that no other run has, for a cluster that may have orders already.
  package func readToSend(_ path: String, account: AccountID, run: UInt64? = nil) throws -> FlowContent {
    var content = try read(path)
    if reuseIds || content.operations.contains(where: { $0.kind == .partialCancel }) {
      let memory = try ReplayMemory(content.operations, file: path, reusesIDs: reuseIds, keepsCopy: true)
      content.operations = try Replay.resolved(
        content.operations, reusesIDs: reuseIds, account: account, run: run, units: content.units,
        checkMemory: memory.check)
    }
    let count = content.operations.reduce(0) { $0 + $1.rowCount }
    try AvailableMemory.require(
      count * Self.sendingBytes, "\(path == "-" ? "stdin" : path) has \(count.counted("row"))")
    return content
  }
}

extension FileReading {
  /// The values of `--columns` and `--time-format`.
  package static func given(columns: String?, timeFormat: String?) throws -> FileReading {
    do throws(FlowFileError) {
      return try FileReading(columns: columns, timeFormat: timeFormat)
    } catch {
      throw CommandError(error.reason)
    }
  }
}

extension FlowUnits {
  /// The instrument of a funded random flow: the standard tick and lot, fees of 0.1 % and 0.2 %, and no minimum.
  package static func funded(_ symbol: String?) throws -> FlowUnits {
    let standard = try Instruments.standard(parseSymbol(symbol ?? Instruments.defaultSymbol))
    var funding = try Funding(for: standard.symbol, advice: "give another --symbol")
    (funding.makerFee, funding.takerFee) = try (FeeRate(decimal: "0.001"), FeeRate(decimal: "0.002"))
    return FlowUnits(tick: standard.tick, lot: standard.lot, funding: funding)
  }

  /// The instrument to define if there is none of that name: with the file's tick, lot and assets, where it says them.
  /// - Parameter symbol: nil names it after the assets, or takes the default.
  package func instrument(_ symbol: String? = nil) throws -> Instrument {
    let name = symbol ?? funding.map { "\($0.base)-\($0.quote)" } ?? Instruments.defaultSymbol
    var instrument = try Instruments.standard(parseSymbol(name))
    instrument.funding = funding
    if let tick { instrument.tick = tick }
    if let lot { instrument.lot = lot }
    return instrument
  }

  /// - Throws: if decimals were read with another tick or lot than the instrument's, or the assets differ.
  func check(_ instrument: Instrument) throws {
    if let funding {
      guard let found = instrument.funding, found.base == funding.base, found.quote == funding.quote else {
        throw CommandError(
          "\(instrument.symbol) is not a funded instrument of \(funding.base) for \(funding.quote), as the file says",
          advice: "name another one with --symbol; nothing was sent")
      }
      if found != funding {
        Output.note("\(instrument.symbol) keeps its own terms: \(found.terms.joined(separator: ", "))")
      }
    }
    guard (tick ?? instrument.tick).units == instrument.tick.units,
      (lot ?? instrument.lot).units == instrument.lot.units
    else {
      let sizes = [instrument.tick, instrument.lot].map { $0.decimal(Int64(1)) }
      throw CommandError(
        "\(instrument.symbol) has a tick of \(sizes[0]) and a lot of \(sizes[1]), and the file was read with others",
        advice: "run it again with --tick \(sizes[0]) --lot \(sizes[1]); nothing was sent")
    }
  }
}
