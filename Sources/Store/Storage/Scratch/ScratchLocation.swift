import Foundation

/// The location for temporary files.
public enum ScratchLocation {
  /// `TMPDIR` if it is set, else `/var/tmp`: many systems keep `/tmp` in memory, which is too small for a large file
  /// and makes every sync to disk free of charge.
  public static var parent: String {
    if let given = ProcessInfo.processInfo.environment["TMPDIR"], !given.isEmpty { return given }
    return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp"
  }

  private static let own: ScratchDirectory? = {
    atexit { ScratchLocation.removeAll() }
    return ScratchDirectory.create(in: parent)
  }()

  /// A path there that nobody has used, for a file or a directory.
  ///
  /// It is removed when this process exits or, if that is killed, when the next one asks for a path.
  public static func path(_ name: String) -> String {
    "\(own?.path ?? parent)/\(name)-\(String(UInt64.random(in: 0 ... .max), radix: 16))"
  }

  /// Removes all paths of this process, which is about to end.
  package static func removeAll() { own?.remove() }

  /// Whether a path, or what of it exists, lies on a file system in memory.
  public static func isInMemory(_ path: String) -> Bool {
    var place = path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    var status = stat()
    while stat(place, &status) != 0, let end = place.lastIndex(of: "/") {
      place = end == place.startIndex ? "/" : String(place[..<end])
    }
    let device = UInt64(status.st_dev)
    let major = device >> 8 & 0xfff | device >> 32 & ~0xfff
    let minor = device & 0xff | device >> 12 & ~0xff
    guard let data = FileManager.default.contents(atPath: "/proc/self/mountinfo") else { return false }
    return String(decoding: data, as: UTF8.self).split(separator: "\n").contains { line in
      // `36 35 98:0 /root /mount-point options … - type source options`
      let fields = line.split(separator: " ")
      guard fields.count > 2, fields[2] == "\(major):\(minor)",
        let type = fields.firstIndex(of: "-").map({ fields.index(after: $0) }), type < fields.endIndex
      else { return false }
      return ["tmpfs", "ramfs"].contains(fields[type])
    }
  }
}
