import Primitives

/// `GET /`: market and cluster, live. The files beside this one are compiled into the program and joined here.
enum Page {
  private static let script =
    PackageResources.base_js + PackageResources.market_js + PackageResources.orders_js + PackageResources.cluster_js
    + PackageResources.start_js

  static let response: HTTPResponse = {
    let html = PackageResources.page_html
      .replacing(Array("/*STYLE*/".utf8), with: PackageResources.page_css)
      .replacing(Array("/*SCRIPT*/".utf8), with: script)
    var response = HTTPResponse(type: "text/html; charset=utf-8", html)
    // The browser runs this one script, and talks to this one node, whatever text reaches the page.
    response["Content-Security-Policy"] =
      "default-src 'none'; script-src 'sha256-\(SHA256().hash(script).bytes.base64)'; style-src 'unsafe-inline'; "
      + "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    response["X-Content-Type-Options"] = "nosniff"
    response["Cache-Control"] = "no-cache"
    return response
  }()
}
