// The C library's conversions between IP addresses and text. They are pure, so the core may use them.
#pragma once
#include <arpa/inet.h>
