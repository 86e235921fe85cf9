/// A box that keeps a large value on the heap, as `indirect` does for an enum case.
///
/// The compiler generates code for every field wherever a struct is copied or passed, and then has to optimise all that
/// code. The box avoids that. Each mutation allocates, so it suits values that seldom change.
@propertyWrapper enum Indirect<Value> {
  indirect case stored(Value)

  init(wrappedValue: Value) { self = .stored(wrappedValue) }

  var wrappedValue: Value {
    get {
      switch self {
      case .stored(let value): value
      }
    }
    set { self = .stored(newValue) }
  }
}

extension Indirect: Equatable where Value: Equatable {}
extension Indirect: Hashable where Value: Hashable {}
extension Indirect: Sendable where Value: Sendable {}
