import CPage

/// The live web page of the market and the cluster, served at `GET /`. `CPage` embeds the files of the folder `Page`,
/// and this type combines them into one document.
enum Page {
  private static let script = compact(rialto_page_script())

  /// Without indentation and without the lines that are comments. So no string of a script may span lines.
  private static func compact(_ text: UnsafePointer<CChar>) -> [UInt8] {
    Array(
      Array(String(cString: text).utf8).split(separator: UInt8(ascii: "\n"))
        .map { line -> ArraySlice<UInt8> in line.drop { $0 == UInt8(ascii: " ") } }
        .filter { !isComment($0) }.joined(separator: "\n".utf8))
  }

  private static func isComment(_ line: ArraySlice<UInt8>) -> Bool {
    line.starts(with: "//".utf8) || line.starts(with: "/**".utf8) && line.suffix(2).elementsEqual("*/".utf8)
  }

  static let response: HTTPResponse = {
    let html = compact(rialto_page_html())
      .replacing(Array("/*STYLE*/".utf8), with: compact(rialto_page_style()))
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
