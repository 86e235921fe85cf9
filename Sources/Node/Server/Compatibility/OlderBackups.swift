import Storage
import Wire

// Serves `rialto backup` of 0.3.0 to 0.5.0, which fails at a mark that it does not know. It can copy all the rest.
// A restore sets the mark again, from the view in the backup.

extension Features {
  var backupMarkMax: FileMark? {
    contains(.version6) ? nil : contains(.budgets) ? .budgets : contains(.shares) ? .shares : .idLimit
  }
}
