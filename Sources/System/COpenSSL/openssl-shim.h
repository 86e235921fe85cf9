// The part of OpenSSL's libcrypto that Rialto uses: digests, public keys and random bytes.
#pragma once
// Only the older functions of SHA-256 allocate nothing. They run the same code as those that replace them.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
