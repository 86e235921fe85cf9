// swift-tools-version: 6.2
import PackageDescription

/// Programs of somebody else's that trade with a node. Scripts/dependent builds and runs them.
let package = Package(
  name: "trade",
  dependencies: [.package(url: Context.environment["RIALTO_URL"] ?? "", branch: "main")],
  targets: [
    // Written for commit 46244c0. It stays as it is, and must build with every later version.
    .executableTarget(name: "trade", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // Written for commit 8891448b: it runs an engine through the frozen enums.
    .executableTarget(name: "switches", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // The program in the README.
    .executableTarget(name: "buy", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
    // Trades while its node is killed.
    .executableTarget(name: "survive", dependencies: [.product(name: "RialtoClient", package: "rialto")]),
  ]
)
