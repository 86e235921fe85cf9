// The part of libsodium that Rialto uses: Ed25519 signatures, and a SHA-256 whose state can be saved.
#pragma once
#include <sodium/core.h>
#include <sodium/crypto_hash_sha256.h>
#include <sodium/crypto_sign.h>
