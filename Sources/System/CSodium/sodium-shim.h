// The part of libsodium that Rialto uses: Ed25519, HMAC, hex, base64, and a SHA-256 whose state can be saved.
#pragma once
#include <sodium/core.h>
#include <sodium/crypto_auth_hmacsha256.h>
#include <sodium/crypto_hash_sha256.h>
#include <sodium/crypto_sign.h>
#include <sodium/utils.h>
