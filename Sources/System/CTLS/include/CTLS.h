#ifndef RIALTO_CTLS_H
#define RIALTO_CTLS_H

#include <stddef.h>
#include <stdint.h>

// The system's OpenSSL, as far as Rialto uses its TLS. Much of its interface is macros, which Swift does not see.
// Nothing here touches a socket: bytes go in and come out.

typedef struct ssl_ctx_st rialto_tls_context;
typedef struct ssl_st rialto_tls;

/// TLS 1.3, and takes any certificate: Rialto's own handshake proves who is at the other end.
rialto_tls_context *_Nullable rialto_tls_dialling(void);
/// TLS 1.3, with a new key and a certificate that it signs itself.
rialto_tls_context *_Nullable rialto_tls_listening(void);
/// TLS 1.2 and 1.3, with a chain of certificates and its key from PEM files.
rialto_tls_context *_Nullable rialto_tls_serving(const char *_Nonnull chain, const char *_Nonnull key);
/// When a context's certificate and its issuer's are valid, in seconds since 1970. Returns 0, or `rialto_tls_failed`.
int rialto_tls_validity(rialto_tls_context *_Nonnull context, int64_t *_Nonnull from, int64_t *_Nonnull until);
void rialto_tls_context_free(rialto_tls_context *_Nonnull context);

rialto_tls *_Nullable rialto_tls_new(rialto_tls_context *_Nonnull context, int is_server);
void rialto_tls_free(rialto_tls *_Nonnull tls);

enum { rialto_tls_failed = -1, rialto_tls_ended = -2 };

/// Takes what came from the network. Returns 0, or `rialto_tls_failed`.
int rialto_tls_feed(rialto_tls *_Nonnull tls, const void *_Nullable bytes, size_t count);
/// Returns 1 once the handshake is done, 0 if more has to come, or `rialto_tls_failed`.
int rialto_tls_shake(rialto_tls *_Nonnull tls);
/// Returns how many bytes it has decrypted, 0 if more has to come, `rialto_tls_ended` or `rialto_tls_failed`.
int rialto_tls_read(rialto_tls *_Nonnull tls, void *_Nonnull bytes, size_t count);
/// Encrypts all of it. Returns 0, or `rialto_tls_failed`.
int rialto_tls_write(rialto_tls *_Nonnull tls, const void *_Nonnull bytes, size_t count);
/// Says that nothing more will be written.
void rialto_tls_end(rialto_tls *_Nonnull tls);

/// How many bytes wait for the network.
size_t rialto_tls_waiting(rialto_tls *_Nonnull tls);
/// Takes so many of them.
void rialto_tls_take(rialto_tls *_Nonnull tls, void *_Nonnull bytes, size_t count);

/// 32 bytes that only the two ends of this session know (RFC 9266). Returns 0, or `rialto_tls_failed`.
int rialto_tls_binding(rialto_tls *_Nonnull tls, unsigned char *_Nonnull bytes);

/// Why the last call on this thread has failed.
const char *_Nonnull rialto_tls_reason(void);

#endif
