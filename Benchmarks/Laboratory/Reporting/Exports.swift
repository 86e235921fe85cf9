// Every report has a form in JSON.
@_exported import Formats
