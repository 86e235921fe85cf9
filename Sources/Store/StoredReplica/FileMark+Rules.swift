import Membership
import Storage

extension FileMark {
  /// The mark that a file needs once its view names these rules.
  package init(_ rules: Rules) {
    self =
      switch rules {
      case .version7...: .version7
      case .version6: .version6
      case .budgets: .budgets
      case .shares: .shares
      default: .plain
      }
  }
}
