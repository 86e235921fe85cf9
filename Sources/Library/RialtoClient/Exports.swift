// A client speaks in the types of these modules, so one import is enough. Files of this one need none.
@_exported import OrderBook
@_exported import Primitives
@_exported import Wire
