import Measuring
import OrderBook
import Primitives

/// A workload file of the public matching-engine benchmark, so that its flows can be measured without its harness.
///
/// ```
/// header   magic u64 "MEBW_001", version u32 (1), records u32
/// record   type u8 (0 new, 1 cancel, 2 modify), side u8 (0 buy, 1 sell), ioc u8, pad u8, quantity u32,
///          sequence u64 (the record's number, from 0), order id u64, price i64, reserved i64
/// ```
///
/// Integers are little-endian. The file names orders by ids; an id that is used again names the newer order from then
/// on. All orders are of one account.
/// - Source: flash1-dev/matching-engine-benchmark, `workload/generator.cpp`.
public enum WorkloadFile {
  static let magic: UInt64 = 0x4D45_4257_5F30_3031
  static let version: UInt32 = 1
  static let headerBytes = 16
  static let recordBytes = 40
  /// More than this takes more memory than a benchmark should.
  static let recordsMax = 50_000_000

  /// - Parameter name: what the flow is called in reports.
  /// - Throws: `BenchError`, if the bytes are no workload that an engine could be given.
  /// - Complexity: O(records).
  public static func flow(name: String, _ bytes: [UInt8]) throws -> EngineFlow {
    var placed: Placed = [:]
    let steps = try (0..<records(bytes)).map { try step(bytes, $0, &placed) }
    return EngineFlow(name: name, steps: ContiguousArray(steps), preludeSteps: 0)
  }

  /// Checks the header.
  private static func records(_ bytes: [UInt8]) throws -> Int {
    guard bytes.count >= headerBytes else {
      throw BenchError("\(bytes.count) bytes are too few for a header of \(headerBytes)")
    }
    let magic = bytes.integer(at: 0, as: UInt64.self)
    guard magic == Self.magic else {
      let (found, wanted) = (String(magic, radix: 16), String(Self.magic, radix: 16))
      throw BenchError("this is no workload file: its magic number is 0x\(found), not 0x\(wanted)")
    }
    let version = bytes.integer(at: 8, as: UInt32.self)
    guard version == Self.version else { throw BenchError("version \(version) is not known, only \(Self.version)") }
    let count = Int(bytes.integer(at: 12, as: UInt32.self))
    guard count > 0 else { throw BenchError("the file holds no records") }
    guard count <= recordsMax else { throw BenchError("\(count) records are more than \(recordsMax)") }
    let size = headerBytes + count * recordBytes
    guard bytes.count == size else {
      throw BenchError("the file has \(bytes.count) bytes; its header promises \(size)")
    }
    return count
  }

  /// Maps an order id to the step that placed the order, and to the order's side.
  private typealias Placed = [UInt64: (step: UInt32, side: Side)]

  private static func step(_ bytes: [UInt8], _ number: Int, _ placed: inout Placed) throws -> FlowStep {
    func error(_ text: String) -> BenchError { BenchError("record \(number): \(text)") }
    let at = headerBytes + number * recordBytes
    let (type, sideByte, ioc) = (bytes[at], bytes[at + 1], bytes[at + 2])
    let sequence = bytes.integer(at: at + 8, as: UInt64.self)
    let id = bytes.integer(at: at + 16, as: UInt64.self)
    guard let kind = FlowStep.Kind(rawValue: type) else {
      throw error("type \(type) is not 0 (new), 1 (cancel) or 2 (modify)")
    }
    guard let side = Side(rawValue: sideByte) else { throw error("side \(sideByte) is neither 0 (buy) nor 1 (sell)") }
    guard ioc == 0 || ioc == 1 && kind == .order else { throw error("ioc \(ioc) is not 0, nor 1 on a new order") }
    guard sequence == UInt64(number) else { throw error("its sequence is \(sequence), not \(number)") }
    var step = FlowStep(kind: kind)
    step.side = side
    if kind != .cancel {
      step.quantityLots = Int64(bytes.integer(at: at + 4, as: UInt32.self))
      step.priceTicks = bytes.integer(at: at + 24, as: Int64.self)
      guard step.quantityLots > 0 else { throw error("quantity 0") }
      guard 1...Limits.priceTicksMax ~= step.priceTicks else {
        throw error("price \(step.priceTicks) is not in 1...2^62")
      }
    }
    if kind == .order {
      if ioc == 1 { step.timeInForce = .immediateOrCancel }
      placed[id] = (UInt32(number), side)
    } else {
      guard placed[id]?.side ?? side == side else { throw error("order \(id) was placed on the other side") }
      step.target = placed[id]?.step ?? FlowStep.unknownTarget
    }
    return step
  }
}

extension [UInt8] {
  fileprivate func integer<T: FixedWidthInteger>(at offset: Int, as type: T.Type) -> T {
    precondition(offset >= 0 && offset + MemoryLayout<T>.size <= count, "beyond the end")
    return withUnsafeBytes { T(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: type)) }
  }
}
