import EventLog
import Flow
import Foundation
import Grammar
import Membership
import OrderBook
import Primitives
import Server
import Wire

@testable import CommandSupport
@testable import Provisioning
@testable import TraderCommands

/// Fuzz checks for text that people write: files, decimals and names.
enum TextChecks {
  static let recordings = [
    "1736640000000000,9,9,9,9,1,0\n1736726400.0,10.5,1.2e3,9.25,11,3000,0\n", "[[60,1,2,1,\"2\",null],[120,3,3,1,1,5]]",
    "title\nDate;Open;High;Low;Close;Volume\r\n1/2/25 2:00 PM;9;9;9;9;1\r\n13/2/25;10,5;1.200,0;9,25;11;3 000",
    "date,price,qty\n2025-01-13T01:00:00.9+01:00,1,6\n\"Jan 2, 2025\",2,1\n45669.5,3,1\n2025-01-13 02-PM,4,",
    "1,5,1,5,9,True\n2,7,2,1,9,true\n3,6,1,6,9,False\n4,6,1,6,9,true\n5,4,1,6,9,true",
    #"{"error":[],"result":{"A":[{"t":60,"symbol":"A","p":"$1","fee":{}},{"p":2,"t":61,"symbol":"A"}]}}"#,
    #"{"price":{"1736640000000":1,"1736640000001":2},"size":{"1736640000000":"1.2K","1736640000001":null}}"#,
    #"{"t":60,"\u0070":1}"# + "\n" + #"{"t":61,"p":"2"}"#,
    #"{"columns":["o","h","l","c"],"index":[1736640000,1736726400],"data":[[1,2,1,2],[2,3,2,3]]}"#,
    "20250113,0,1,2,1,2\n20250113,100,2,3,2,3\n20250113,207,3,3,1,1\n20250113,300,1,1,1,1\n20250113,400,1,1,1,1",
  ]

  /// The halves of a recording's path add up to the whole.
  @Sendable static func recording(_ input: [UInt8]) throws(Finding) -> Bool {
    var reader = RecordingReader()
    let recording: Recording
    do throws(FlowFileError) {
      try reader.append(input[...])
      recording = try reader.finish()
    } catch {
      // A row of JSON ends with a bracket, or with a comma if the file is stored by columns.
      try check(error, in: input, lineEnds: input.contains(UInt8(ascii: "{")) ? "\r\n]}," : "\r\n]")
      return false
    }
    let span = recording.span
    let middle = span.lowerBound + Int64(span.count / 2)
    let halves = [span.lowerBound..<middle, middle..<span.upperBound].compactMap { recording.piece($0, lot: 1) }
    guard let whole = recording.piece(span, lot: 1), let first = halves.first else { throw Finding("it has no path") }
    let sum = halves.dropFirst().reduce(first) { $0.followed(by: $1) }
    let prices = [whole.open, whole.high, whole.low, whole.close]
    try expect(
      [sum.open, sum.high, sum.low, sum.close] == prices && sum.volume == whole.volume, "\(sum), not \(whole)")
    try expect(prices.allSatisfy { $0 > 0 && $0 % recording.tick == 0 }, "prices off the tick: \(prices)")
    return true
  }

  private static func check(_ error: FlowFileError, in input: [UInt8], lineEnds: String = "\r\n") throws(Finding) {
    let linesMax = input.count { lineEnds.utf8.contains($0) } + 1
    try expect((1...linesMax).contains(error.line), "an error in line \(error.line) of \(linesMax)")
    let text = error.description
    try expect(text.utf8.count <= 1_024, "an error of \(text.utf8.count) bytes")
    let isPrintable = text.unicodeScalars.allSatisfy { $0.value >= 0x20 && !(0x7f..<0xa0).contains($0.value) }
    try expect(isPrintable, "an error that no terminal should be shown")
  }

  @Sendable static func flow(_ input: [UInt8]) throws(Finding) -> Bool {
    let content: FlowContent
    do throws(FlowFileError) {
      content = try FlowFile.read(input)
    } catch {
      try check(error, in: input)
      return false
    }
    let operations = content.operations
    let hasQuotes = operations.contains { $0.kind == .quoteOrder }
    let written = FlowFile.write(operations, units: hasQuotes ? content.units : FlowUnits())
    let again: Result<ContiguousArray<FlowOperation>, FlowFileError> = Result { () throws(FlowFileError) in
      try FlowFile.parse(written)
    }
    // Another line each, if the input has empty ones.
    let isSame = (try? again.get()).map {
      zip($0, operations).allSatisfy { isSameRequest($0, $1) } && $0.count == operations.count
    }
    try expect(isSame == true, "reads otherwise once written: \(again)")
    for operation in operations.prefix(16) {
      try expect(abs(operation.priceTicks) <= FlowFile.integerMax, "a price past the limit")
      let command = operation.command(
        instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(1), targetStamp: .zero,
        clientTimeMilliseconds: UInt64(operation.line))
      try expect(command.canonical == command, "asks for what a log cannot hold: \(command)")
    }
    return true
  }

  private static func isSameRequest(_ first: FlowOperation, _ second: FlowOperation) -> Bool {
    var first = first
    first.line = second.line
    return first == second
  }

  /// In memory, where there is such a place.
  private static let folder =
    FileManager.default.isWritableFile(atPath: "/dev/shm") ? "/dev/shm" : FileManager.default.temporaryDirectory.path

  /// A member list is read from a file.
  @Sendable static func genesis(_ input: [UInt8]) throws(Finding) -> Bool {
    let path = "\(folder)/rialto-fuzz-\(getpid()).json"
    defer { unlink(path) }
    guard FileManager.default.createFile(atPath: path, contents: Data(input)) else {
      throw Finding("\(path) cannot be written")
    }
    let genesis: Genesis
    do throws(StartError) {
      genesis = try GenesisFile.load(path)
    } catch {
      try expect(error.description.contains(path), "the error does not name the file")
      return false
    }
    try expect((1...Limits.membersMax).contains(genesis.members.count), "\(genesis.members.count) members")
    try expect(genesis.register.count == genesis.members.count, "not everybody is registered")
    for (index, member) in genesis.members.enumerated() {
      let place = OriginIndex(UInt32(index))
      try expect(genesis.register.index(of: member.publicKey) == place, "a key is registered elsewhere")
      try expect(genesis.register.index(named: member.name) == place, "a name is registered elsewhere")
    }
    let again: Result<Genesis, StartError> = Result { () throws(StartError) in
      _ = FileManager.default.createFile(atPath: path, contents: (try? GenesisFile.encode(genesis)).map { Data($0) })
      return try GenesisFile.load(path)
    }
    guard case .success(let genesisAgain) = again else { throw Finding("what was written is refused: \(again)") }
    try expect(genesisAgain == genesis && genesisAgain.clusterID == genesis.clusterID, "reads otherwise once written")
    return true
  }
}

// MARK: - Decimals

extension TextChecks {
  /// Scale u8, mantissa u64, count 16 bytes, then a decimal.
  @Sendable static func decimal(_ input: [UInt8]) throws(Finding) -> Bool {
    guard input.count >= 25 else { return false }
    let scale = input[0] % (Increment.scaleMax + 1)
    let raw = number(input[1..<9])
    // Small ones too, and those with many zeros.
    let mantissa =
      raw & 1 == 0 ? UInt64(truncatingIfNeeded: raw % 1_000) + 1 : UInt64(raw % 1_000_000_000_000_000_000) + 1
    guard let unit = Increment(mantissa: mantissa, scale: scale) else {
      throw Finding("there is no increment \(mantissa)e-\(scale)")
    }
    let wide = number(input[9..<25])
    try expect(plain(unit.decimal(wide)) != nil, "\(wide) increments are written \(unit.decimal(wide))")
    let narrow = Int64(truncatingIfNeeded: wide)
    try expect(unit.decimal(narrow).hasPrefix("-") == (narrow < 0), "\(narrow) increments lost their sign")
    let limit = Limits.priceTicksMax
    if (1...limit).contains(narrow) {
      try expect(count(unit.decimal(narrow), unit, limit) == .success(narrow), "\(narrow) is not read as written")
    }
    let text = String(decoding: input[25...], as: UTF8.self)
    try amounts(text, Amount(units: wide))
    switch count(text, unit, limit) {
    case .success(let count):
      try expect((1...limit).contains(count), "\(text) is \(count) increments")
      try expect(plain(text) == plain(unit.decimal(count)), "\(text) is read as \(unit.decimal(count))")
      return true
    case .failure(.malformed):
      try expect(plain(text) == nil, "\(text) is refused as malformed")
    case .failure(.offGrid), .failure(.outOfRange):
      try expect(plain(text) != nil, "\(text) is no number, and is not refused for that")
    }
    return false
  }

  /// Amounts and fee rates are never rounded.
  private static func amounts(_ text: String, _ any: Amount) throws(Finding) {
    try expect((try? Amount(decimal: any.description)) == (any <= .max ? any : nil), "\(any) is not read as written")
    let padded = "0" + text + (text.utf8.last == UInt8(ascii: ".") ? "0" : "")
    if let amount = try? Amount(decimal: text) {
      try expect(amount <= .max && plain(padded) == plain(amount.description), "\(text) is read as \(amount)")
    }
    if let rate = try? FeeRate(decimal: text) {
      let isValid = rate.billionths <= FeeRate.billionthsMax
      try expect(isValid && plain(padded) == plain(rate.description), "\(text) is read as the rate \(rate)")
    }
  }

  private static func count(_ text: String, _ unit: Increment, _ limit: Int64) -> Result<Int64, GridError> {
    Result { () throws(GridError) in try unit.count(of: text, max: limit) }
  }

  /// The digits before and after the point without zeros that mean nothing; nil if it is no decimal.
  private static func plain(_ text: String) -> [String]? {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count <= 2, parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (48...57).contains($0) } }) else {
      return nil
    }
    var fraction = parts.count == 2 ? parts[1] : ""
    while fraction.last == "0" { fraction.removeLast() }
    return [String(parts[0].drop { $0 == "0" }), String(fraction)]
  }

  private static func number(_ bytes: ArraySlice<UInt8>) -> UInt128 {
    bytes.reversed().reduce(0) { $0 << 8 | UInt128($1) }
  }
}

// MARK: - Names

extension TextChecks {
  @Sendable static func text(_ input: [UInt8]) throws(Finding) -> Bool {
    guard input.count >= 2 else { return false }
    let bytes = Array(input[2...])
    let text = String(decoding: bytes, as: UTF8.self)
    switch input[0] % 6 {
    case 0:
      guard let symbol = Symbol(text) else { return false }
      try expect(symbol.utf8 == bytes && symbol.description == text, "the symbol \(text) became \(symbol)")
      try expect(bytes.count <= Limits.symbolBytesMax, "a symbol of \(bytes.count) bytes")
    case 1:
      guard let dot = Dot(text) else { return false }
      try expect(dot.description == text && !dot.isNone, "the order id \(text) became \(dot)")
    case 2:
      guard let address = Address(text) else { return false }
      try expect(Address(address.description) == address, "the address \(text) became \(address)")
    case 3:
      guard let id = ClientOrderID(utf8: bytes) else {
        try expect(bytes.count > Limits.clientOrderIDBytesMax, "a client order id is refused")
        return false
      }
      try expect(id.utf8 == bytes, "a client order id became \(id.utf8)")
      try expect(id.isNone == bytes.isEmpty, "a client order id that is none")
      if let integer = id.integer { try expect(id == ClientOrderID(integer), "an integer with two forms") }
    case 4:
      guard let decoded = [UInt8](hex: text) else { return false }
      try expect(decoded.hex == text.lowercased(), "\(text) became \(decoded.hex)")
      let isHash = decoded.count == Hash256.byteCount
      try expect((Hash256(hex: text)?.bytes ?? []) == (isHash ? decoded : []), "a hash became another")
      try expect((PublicKey(hex: text)?.bytes ?? []) == (isHash ? decoded : []), "a key became another")
    default:
      let limit = Int(input[1])
      let clipped = text.clipped(utf8Max: limit)
      try expect(clipped.utf8.count <= limit && text.utf8.starts(with: clipped.utf8), "cut to \(clipped)")
      try expect(text.utf8.count > limit || clipped == text, "cut without need")
    }
    return true
  }
}
