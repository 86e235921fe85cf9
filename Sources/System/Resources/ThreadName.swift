import Glibc

/// Names the calling thread for `top -H` and `perf`, which do not see `Thread.name`. The kernel keeps 15 bytes.
package func nameThisThread(_ name: String) {
  let file = open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
  guard file >= 0 else { return }
  _ = write(file, name, name.utf8.count)
  close(file)
}
