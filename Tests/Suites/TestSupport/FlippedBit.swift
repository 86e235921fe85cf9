/// Flips one bit of a value in its place, as failing memory does.
public func flip<Value>(_ value: inout Value, bit: Int = 0) {
  withUnsafeMutableBytes(of: &value) { $0[bit / 8] ^= 1 << (bit % 8) }
}
