import Membership
import Storage

extension FileMark {
  /// The mark that a file needs once its view names these rules.
  package init(_ rules: Rules) { self.init(version: rules.rawValue) }
}
