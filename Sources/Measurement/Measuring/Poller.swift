import Glibc

/// Reports which of many sockets have input, at a cost that does not grow with their number.
package final class Poller {
  // Swift's Glibc has no epoll, so its functions are looked up by name.
  private typealias Create = @convention(c) (Int32) -> Int32
  private typealias Control = @convention(c) (Int32, Int32, Int32, UnsafeRawPointer) -> Int32
  private typealias Wait = @convention(c) (Int32, UnsafeMutableRawPointer, Int32, Int32) -> Int32
  private typealias ExactWait =
    @convention(c) (Int32, UnsafeMutableRawPointer, Int32, UnsafePointer<timespec>, UnsafeRawPointer?) -> Int32

  /// A `struct epoll_event` in words of 32 bits: it is packed on x86-64 only.
  #if arch(x86_64)
    private static let eventWords = 3
  #else
    private static let eventWords = 4
  #endif
  private static let tagWord = eventWords - 2
  private static let addOperation: Int32 = 1
  /// More than a benchmark has sockets.
  private static let eventsMax = 8_192

  private let descriptor: Int32
  private let control: Control
  private let wait: Wait
  /// Saves a system call in each wait. Nil before glibc 2.35 or Linux 5.11.
  private var exactWait: ExactWait?
  private var events = [UInt32](repeating: 0, count: eventsMax * eventWords)

  /// Create it before the sockets: see `waitForInput`.
  package init() throws {
    func function<Function>(_ name: String) throws -> Function {
      guard let address = dlsym(nil, name) else { throw BenchError("the C library has no \(name)") }
      return unsafeBitCast(address, to: Function.self)
    }
    let create: Create = try function("epoll_create1")
    control = try function("epoll_ctl")
    wait = try function("epoll_wait")
    exactWait = try? function("epoll_pwait2") as ExactWait
    descriptor = create(O_CLOEXEC)
    guard descriptor >= 0 else { throw BenchError.system("cannot create an epoll instance") }
  }

  deinit { close(descriptor) }

  package func add(_ socket: Int32, tag: Int) throws {
    var event = [UInt32](repeating: 0, count: Self.eventWords)
    (event[0], event[Self.tagWord]) = (UInt32(POLLIN), UInt32(tag))
    guard control(descriptor, Self.addOperation, socket, event) == 0 else {
      throw BenchError.system("cannot watch a socket")
    }
  }

  /// The tags of the sockets that have input or are closed, now or within that time.
  package func readable(waitMicroseconds: UInt64) -> [Int] {
    let count = fillEvents(waitMicroseconds)
    return (0..<max(0, Int(count))).map { Int(events[$0 * Self.eventWords + Self.tagWord]) }
  }

  private func fillEvents(_ microseconds: UInt64) -> Int32 {
    if let exactWait {
      var time = Self.time(microseconds)
      let count = exactWait(descriptor, &events, Int32(Self.eventsMax), &time, nil)
      if count >= 0 || errno == EINTR { return count }
      self.exactWait = nil
    }
    return microseconds == 0 || waitForInput(microseconds) ? wait(descriptor, &events, Int32(Self.eventsMax), 0) : 0
  }

  private static func time(_ microseconds: UInt64) -> timespec {
    timespec(tv_sec: Int(microseconds / 1_000_000), tv_nsec: Int(microseconds % 1_000_000) * 1_000)
  }

  /// Waits more exactly than `poll`, whose milliseconds would send a steady load in bursts.
  /// - Returns: whether there may be input.
  private func waitForInput(_ microseconds: UInt64) -> Bool {
    guard descriptor < FD_SETSIZE else {
      var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
      return poll(&request, 1, Int32(clamping: (microseconds + 999) / 1_000)) > 0
    }
    var set = fd_set()
    withUnsafeMutableBytes(of: &set) { $0[Int(descriptor) / 8] = 1 << UInt8(descriptor % 8) }
    var time = Self.time(microseconds)
    return pselect(descriptor + 1, &set, nil, nil, &time, nil) > 0
  }
}
