#include "fault_library.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char source[] = {
#embed "preload/faults.c" suffix(,)
    0};

const char *rialto_fault_library_source(void) { return (const char *)source; }
