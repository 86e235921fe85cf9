import Glibc

/// A message that the process prints if a test crashes it. A failed precondition in the engine traps, and without this
/// message the failing seed would be unknown.
enum CrashNote {
  /// Where each thread keeps its note, a C string: a signal handler may neither lock nor allocate.
  private static let note: pthread_key_t = {
    var key = pthread_key_t()
    precondition(pthread_key_create(&key, nil) == 0, "no thread can keep more")
    for signal in [SIGILL, SIGTRAP, SIGSEGV] {
      var action = sigaction()
      action.__sigaction_handler.sa_handler = { CrashNote.report($0) }
      sigaction(signal, &action, previous + Int(signal))
    }
    return key
  }()

  /// By signal, what was to happen before.
  nonisolated(unsafe) private static let previous = UnsafeMutablePointer<sigaction>.allocate(capacity: 32)

  /// Does something that may end the process, on this thread.
  static func during<Result>(_ text: String, _ body: () -> Result) -> Result {
    "\nerror: \(text)\n".withCString { text in
      pthread_setspecific(note, text)
      defer { pthread_setspecific(note, nil) }
      return body()
    }
  }

  /// Then lets happen what would have happened: the instruction traps again.
  private static func report(_ signal: Int32) {
    if let text = pthread_getspecific(note) { _ = write(STDERR_FILENO, text, strlen(text)) }
    sigaction(signal, previous + Int(signal), nil)
  }
}
