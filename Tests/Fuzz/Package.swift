// swift-tools-version: 6.2
import PackageDescription

// The decoders, compiled for libFuzzer. Apart from the package above, because every target here must be instrumented,
// and none there. `Rialto` and the files in `Edge` are links to the sources there; Scripts/fuzz builds and runs this.

let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")

// Coverage of every edge and comparison is what libFuzzer steers by; checks look at what is internal as well.
let instrumented: [SwiftSetting] = [.unsafeFlags(["-sanitize=fuzzer", "-enable-testing"])]

func decoder(_ name: String, _ dependencies: [Target.Dependency], path: String? = nil) -> Target {
  .target(name: name, dependencies: dependencies, path: path ?? "Rialto/Core/\(name)", swiftSettings: instrumented)
}

let package = Package(
  name: "Fuzz",
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
  ],
  targets: [
    .systemLibrary(
      name: "COpenSSL", path: "Rialto/System/COpenSSL", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(
      name: "CSodium", path: "Rialto/System/CSodium", pkgConfig: "libsodium", providers: [.apt(["libsodium-dev"])]),
    .target(name: "CTLS", path: "Rialto/System/CTLS", linkerSettings: [.linkedLibrary("ssl")]),
    .target(name: "CMemory", path: "Rialto/System/CMemory"),
    decoder("Primitives", ["COpenSSL", "CSodium"]),
    decoder("OrderBook", ["Primitives", "CMemory"]),
    decoder("Flow", ["Primitives", "OrderBook"], path: "Rialto/Flow"),
    decoder("EventLog", ["Primitives", "OrderBook"]),
    decoder("Journal", ["Primitives", "EventLog"]),
    decoder("Present", ["Primitives", "OrderBook", "EventLog", "CMemory", deque]),
    decoder("Membership", ["Primitives", "EventLog"]),
    decoder("Gossip", ["Primitives", "EventLog", "Membership"]),
    decoder("Wire", ["Primitives", "CTLS", nioCore], path: "Rialto/Protocol/Wire"),
    decoder(
      "RialtoClient", ["Primitives", "OrderBook", "Wire", nioCore, nioPosix], path: "Rialto/RialtoClient"),
    // Of these four only the files that read what comes from outside.
    decoder("Commands", ["OrderBook", "Flow"], path: "Edge/Commands"),
    decoder("Storage", ["Primitives"], path: "Edge/Storage"),
    decoder(
      "Server", ["Storage", "Primitives", "OrderBook", "EventLog", "Membership", "RialtoClient"], path: "Edge/Server"),
    decoder("Inspect", ["Primitives", "OrderBook", "EventLog"], path: "Edge/Inspect"),
    .target(
      name: "FuzzChecks",
      dependencies: [
        "Primitives", "OrderBook", "Flow", "EventLog", "Membership", "Gossip", "Wire", "RialtoClient", "Commands",
        "Server", "Storage", "Inspect", "Journal", "Present", nioCore,
      ],
      path: "Checks", swiftSettings: [.treatAllWarnings(as: .error), .unsafeFlags(["-enable-testing"])]),
    .target(name: "CAllocations", path: "Allocations"),
    .executableTarget(
      name: "fuzz",
      dependencies: [
        "FuzzChecks", "CAllocations", "Primitives", "OrderBook", "EventLog", "Membership", "Gossip", "Wire",
        "RialtoClient", "Inspect",
      ], path: "Main", swiftSettings: [.unsafeFlags(["-parse-as-library"])],
      linkerSettings: [.linkedLibrary("stdc++")]),
  ],
  swiftLanguageModes: [.v6]
)
