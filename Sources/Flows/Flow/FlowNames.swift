/// Gives numbers to the ids or accounts of a column that has text in place of numbers.
struct FlowNames {
  enum Form { case unknown, numbers, text }

  /// Memory for a name, including its share of the table.
  static let bytesEach = 160

  /// The column's first value decides.
  var form = Form.unknown
  private var numberByName: [String: UInt64] = [:]
  private var lastSmall: UInt64 = 0

  /// - Parameter isSmall: whether a new name gets the next of 1, 2, 3 and so on. Otherwise it gets a number that
  ///   nothing on a cluster has.
  mutating func number(of name: String, isSmall: Bool) -> UInt64 {
    if let number = numberByName[name] { return number }
    if isSmall { lastSmall += 1 }
    let number = isSmall ? lastSmall : SpareIDs.first + UInt64(numberByName.count) + 1
    numberByName[name] = number
    return number
  }
}
