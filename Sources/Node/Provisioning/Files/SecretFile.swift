import Foundation
import Storage

/// A small file that only its owner may read, such as a node's key or a data directory's token.
public enum SecretFile {
  /// The file of a data directory that holds the shared account keys.
  package static let accountsName = "accounts"
  /// The limit on that file. It has room for ten million removed keys.
  private static let accountsBytesMax: UInt64 = 1 << 30

  /// Writes a file that nobody else can read at any moment; makes its directory if there is none.
  ///
  /// The file appears with its whole content or not at all.
  /// - Returns: false if there is such a file already. It stays as it is: of two processes, the first one counts.
  package static func create(_ path: String, _ text: String) throws(StartError) -> Bool {
    try write(path, Array(text.utf8), replaces: false)
  }

  /// Like `create`, but replaces an existing file.
  package static func replace(_ path: String, _ text: String) throws(StartError) {
    try replace(path, bytes: Array(text.utf8))
  }

  package static func replace(_ path: String, bytes: [UInt8]) throws(StartError) {
    _ = try write(path, bytes, replaces: true)
  }

  private static func write(_ path: String, _ bytes: [UInt8], replaces: Bool) throws(StartError) -> Bool {
    let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    guard makeDirectory(directory) else { throw cannotWrite(path, .last) }
    do throws(FileError) {
      let file = try AtomicFile(path, mode: 0o600)
      guard write(bytes, to: file.descriptor) else { throw .last }
      try file.commit(replacing: replaces)
      return true
    } catch {
      guard error.code == EEXIST, !replaces else { throw cannotWrite(path, error) }
      return false
    }
  }

  /// Appends to a file, and then commits the new bytes by overwriting its header. Both are durable on return.
  /// - Parameter header: the file's first bytes. They must fit in one sector, which a disk writes atomically.
  /// - Returns: false, without a write, if the file is missing, or has another size or header.
  package static func append(
    _ bytes: [UInt8], to path: String, ofSize size: Int, header: (old: [UInt8], new: [UInt8])
  ) throws(StartError) -> Bool {
    guard let file = try? FileLock(opening: path, flags: O_RDWR) else { return false }
    defer { file.release() }
    let descriptor = file.descriptor
    var found = [UInt8](repeating: 0, count: header.old.count)
    guard pread(descriptor, &found, header.old.count, 0) == header.old.count, found == header.old,
      lseek(descriptor, 0, SEEK_END) == size
    else { return false }
    do throws(FileError) { try file.lock() } catch { throw cannotWrite(path, error) }
    guard write(bytes, to: descriptor), fsync(descriptor) == 0,
      pwrite(descriptor, header.new, header.new.count, 0) == header.new.count, fsync(descriptor) == 0
    else { throw cannotWrite(path, .last) }
    return true
  }

  /// Reads a file between two calls of `append`. A device such as `/dev/zero` counts as empty.
  package static func read(_ path: String) throws -> Data {
    let lock: FileLock
    do throws(FileError) {
      lock = try FileLock(opening: path, flags: O_RDONLY)
    } catch {
      throw StartError("cannot read \(path): \(error)")
    }
    defer { lock.release() }
    // A file system without locks has no running node, so nothing is appended there.
    try? lock.lock(isShared: true)
    let file = FileHandle(fileDescriptor: lock.descriptor)
    let size = try file.seekToEnd()
    guard size <= accountsBytesMax else {
      throw StartError("\(path) has more than \(accountsBytesMax >> 20) MiB, the limit for a file of this kind")
    }
    try file.seek(toOffset: 0)
    return try file.read(upToCount: Int(size)) ?? Data()
  }

  /// Makes a directory and those above it, for their owner alone.
  /// - Returns: false if it cannot be; `errno` says why.
  public static func makeDirectory(_ path: String) -> Bool {
    if mkdir(path, 0o700) == 0 { return true }
    var status = stat()
    if errno == EEXIST, stat(path, &status) == 0 {
      errno = ENOTDIR
      return status.st_mode & S_IFMT == S_IFDIR
    }
    guard errno == ENOENT, let end = path.dropLast().lastIndex(of: "/"), end != path.startIndex else { return false }
    return makeDirectory(String(path[..<end])) && (mkdir(path, 0o700) == 0 || errno == EEXIST)
  }

  package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
    var rest = bytes[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { Foundation.write(descriptor, $0.baseAddress, $0.count) }
      if count > 0 { rest = rest.dropFirst(count) } else if errno != EINTR { return false }
    }
    return true
  }

  private static func cannotWrite(_ path: String, _ error: FileError) -> StartError {
    StartError("cannot write \(path): \(error); choose another directory")
  }

  /// Refuses a secret that other users can read, apart from a group that was deliberately given access.
  ///
  /// systemd and Kubernetes hand secrets over with the mode 0440, and administrators as `root:rialto` with 0640. Only a
  /// writable file of this process's own user and group has its mode from a umask.
  /// - Parameter content: what the file holds, such as "the cluster secret".
  package static func requirePrivate(_ path: String, holding content: String) throws(StartError) {
    var status = stat()
    // The mode of a socket or a terminal, as in /dev/stdin, says nothing about its readers.
    guard stat(path, &status) == 0, [S_IFREG, S_IFIFO].contains(status.st_mode & S_IFMT) else { return }
    let isHandedOver = status.st_mode & S_IWUSR == 0 || status.st_uid != geteuid() || status.st_gid != getegid()
    guard status.st_mode & (isHandedOver ? S_IROTH : S_IRGRP | S_IROTH) != 0 else { return }
    let quoted = "'" + path.replacing("'", with: "'\\''") + "'"
    throw StartError(
      "other users can read \(content) in \(path); restrict it with chmod 600 \(quoted), or mount it with the mode 0440"
    )
  }
}
