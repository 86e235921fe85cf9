// libzip: recordings and flow files in a zip archive.
#pragma once
#include <zip.h>
