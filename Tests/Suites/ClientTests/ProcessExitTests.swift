import COpenSSL
import Glibc
import TestSupport
import Testing

@Suite(.takesTurns) struct ProcessExitTests {
  /// An event loop may be closing a TLS connection at that time.
  @Test func openSSLStillWorksWhileTheProcessExits() async {
    await #expect(processExitsWith: .exitCode(42)) {
      // Handlers run in reverse order, so this one would follow the cleanup that the first digest registers.
      atexit { _exit(canDigest() ? 42 : 1) }
      exit(canDigest() ? 0 : 2)
    }
  }
}

private func canDigest() -> Bool {
  var digest = [UInt8](repeating: 0, count: 32)
  return EVP_Q_digest(nil, "SHA256", nil, "", 0, &digest, nil) == 1
}
