import Storage
import Wire

// Serves `rialto backup` of 0.3.0 to 0.6.0, which fails at a mark that it does not know. It can copy all the rest.
// A restore sets the mark again, from the view in the backup.

extension Features {
  var backupMarkMax: FileMark? {
    if contains(.version7) { return nil }
    return contains(.version6) ? .version6 : contains(.budgets) ? .budgets : contains(.shares) ? .shares : .idLimit
  }
}
