// The gateway answers in the types of these modules, so one import is enough.
@_exported import Formats
@_exported import Reports
