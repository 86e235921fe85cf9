// The gateway answers in the types of these modules, so one import is enough. Files of this one need none.
@_exported import Formats
@_exported import Reports
@_exported import RialtoClient
