#ifndef RIALTO_CHECKED_TLS_H
#define RIALTO_CHECKED_TLS_H

#include <stdbool.h>

// A TLS client on a blocking socket. Unlike a node's client, it checks the server's certificate.

struct ssl_ctx_st;
struct ssl_st;

/// Writes a new self-signed certificate and its key as PEM, and returns a context that trusts nothing else.
/// `names` is a list such as `IP:127.0.1.1,IP:127.0.1.2`.
struct ssl_ctx_st *_Nullable rialto_checked_issue(const char *_Nonnull names, int descriptor);
void rialto_checked_context_free(struct ssl_ctx_st *_Nonnull context);

/// Returns NULL if the handshake fails. If the certificate is the cause, `flaw` says why.
struct ssl_st *_Nullable rialto_checked_connect(
    struct ssl_ctx_st *_Nonnull context, int descriptor, const char *_Nonnull ip, const char *_Nullable *_Nonnull flaw);
void rialto_checked_free(struct ssl_st *_Nonnull tls);

/// Returns the number of bytes of one record; 0 or less after a timeout, or at the end of the connection.
int rialto_checked_read(struct ssl_st *_Nonnull tls, void *_Nonnull bytes, int count);
bool rialto_checked_write(struct ssl_st *_Nonnull tls, const void *_Nonnull bytes, int count);

#endif
