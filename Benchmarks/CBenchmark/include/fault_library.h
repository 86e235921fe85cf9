#ifndef RIALTO_FAULT_LIBRARY_H
#define RIALTO_FAULT_LIBRARY_H

/// The text of preload/faults.c.
const char *_Nonnull rialto_fault_library_source(void);

#endif
