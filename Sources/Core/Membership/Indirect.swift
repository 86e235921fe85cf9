/// Keeps a large value on the heap, as `indirect` does for the case of an enum.
///
/// The compiler spells out every field wherever a struct is copied or passed, and then optimises all that code. Each
/// change allocates, so this suits values that seldom change.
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
