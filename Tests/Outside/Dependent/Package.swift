// swift-tools-version: 6.2
import PackageDescription

/// Programs of somebody else's that trade with a node. .ci/dependent builds and runs them.
let package = Package(
  name: "trade",
  dependencies: [.package(url: Context.environment["RIALTO_URL"] ?? "", branch: "main")],
  targets: [
    .executableTarget(name: "trade", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // The examples in docs/reference/library.md. They only have to compile.
    .target(name: "examples", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // The program in the README.
    .executableTarget(name: "buy", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // Trades while its node is killed.
    .executableTarget(name: "survive", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // The program with two peers in docs/reference/library.md.
    .executableTarget(name: "peers", dependencies: [.product(name: "RialtoPeer", package: "rialto")]),
    // Runs a peer on a disk that it fills.
    .executableTarget(name: "fill", dependencies: [.product(name: "RialtoPeer", package: "rialto")]),
  ]
)
