extension FlowRows {
  private static let currencySigns = ["$", "€", "£", "¥", "₹", "₩"].map { Array($0.utf8) }
  private static let suffixes: KeyValuePairs<Unicode.Scalar, Int> = ["K": 3, "k": 3, "M": 6, "B": 9, "T": 12]

  /// Whether a field is empty, or holds a placeholder such as `null` or `-`.
  @inline(__always) func lacksValue(_ field: Field) -> Bool {
    if field.isEmpty { return true }
    if bytes[field.lowerBound].isDigit || bytes[field.upperBound - 1].isDigit { return false }
    return !bytes[field].contains(where: \.isDigit)
      && (bytes[trimmed(field)].allSatisfy { $0 == UInt8(ascii: "-") } || isMissing(field))
  }

  /// Whether a field lacks a value, or has a number that stands for none: 0 or -1.
  func isVoid(_ field: Field) -> Bool {
    let text = bytes[trimmed(field)]
    return text.allSatisfy { "0.,".utf8.contains($0) } || text.elementsEqual("-1".utf8) || lacksValue(field)
  }

  /// A number without its currency sign, and without a suffix such as the `K` of `1.2K`.
  /// - Returns: the rest of the field, and the power of ten that the suffix stands for.
  @inline(__always) func bareNumber(_ field: Field) -> (field: Field, zeros: Int) {
    if field.isEmpty || bytes[field.lowerBound].isDigit && bytes[field.upperBound - 1].isDigit { return (field, 0) }
    return undecorated(trimmed(field))
  }

  @inline(never) private func undecorated(_ field: Field) -> (field: Field, zeros: Int) {
    for sign in Self.currencySigns where field.count > sign.count {
      if bytes[field].starts(with: sign) { return (trimmed(field.dropFirst(sign.count)), 0) }
      if bytes[field.suffix(sign.count)].elementsEqual(sign) { return (trimmed(field.dropLast(sign.count)), 0) }
    }
    guard field.count > 1, bytes[field.upperBound - 2].isDigit else { return (field, 0) }
    let last = Unicode.Scalar(bytes[field.upperBound - 1])
    return Self.suffixes.first { $0.key == last }.map { (field.dropLast(), $0.value) } ?? (field, 0)
  }
}
