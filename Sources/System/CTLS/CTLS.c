#include "CTLS.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

// By default OpenSSL frees its locks at exit, while an event loop may still be closing a connection. Only the first
// initialisation in a process can turn that off.
__attribute__((constructor)) static void keep_openssl_at_exit(void) {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

// MARK: Contexts

static SSL_CTX *dropped(SSL_CTX *context) {
  SSL_CTX_free(context);
  return NULL;
}

// Sets everything that matters, so that the system's openssl.cnf cannot weaken it.
static SSL_CTX *make(int version_min) {
  ERR_clear_error();
  SSL_CTX *context = SSL_CTX_new(TLS_method());
  if (context == NULL) return NULL;
  SSL_CTX_set_security_level(context, 2);
  SSL_CTX_set_options(
      context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // An idle connection keeps no buffers, and no session is resumed.
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  int is_set = SSL_CTX_set_num_tickets(context, 0) && SSL_CTX_set_min_proto_version(context, version_min) &&
      SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) &&
      SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") &&
      SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  return is_set ? context : dropped(context);
}

SSL_CTX *rialto_tls_dialling(void) { return make(TLS1_3_VERSION); }

static int describe(X509 *certificate, EVP_PKEY *key) {
  const long day = 24 * 60 * 60;
  uint64_t serial = 0;
  X509_NAME *name = X509_get_subject_name(certificate);
  return RAND_bytes((unsigned char *)&serial, sizeof serial) == 1 && X509_set_version(certificate, X509_VERSION_3) &&
      ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1) &&
      X509_gmtime_adj(X509_getm_notBefore(certificate), -day) &&
      X509_gmtime_adj(X509_getm_notAfter(certificate), 3650 * day) &&
      X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const unsigned char *)"Rialto node", -1, -1, 0) &&
      X509_set_issuer_name(certificate, name) && X509_set_pubkey(certificate, key) &&
      X509_sign(certificate, key, EVP_sha256());
}

SSL_CTX *rialto_tls_listening(void) {
  SSL_CTX *context = make(TLS1_3_VERSION);
  EVP_PKEY *key = EVP_EC_gen("P-256");
  X509 *certificate = X509_new();
  int is_made = context && key && certificate && describe(certificate, key) &&
      SSL_CTX_use_certificate(context, certificate) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1;
  X509_free(certificate);
  EVP_PKEY_free(key);
  return is_made ? context : dropped(context);
}

// OpenSSL would ask at the terminal, where a service has nobody.
static int no_passphrase(char *buffer, int size, int is_writing, void *data) {
  (void)buffer, (void)size, (void)is_writing, (void)data;
  return -1;
}

// A chain of certificates has a few KiB, and a bundle of all public authorities about 200.
static const off_t pem_bytes_max = 1 << 20;

// OpenSSL searches a file of any length for PEM, and may search a device for ever.
static int is_too_long(const char *path) {
  struct stat status;
  if (stat(path, &status) != 0) return 0;
  if (status.st_size <= pem_bytes_max && !S_ISCHR(status.st_mode) && !S_ISBLK(status.st_mode)) return 0;
  ERR_raise(ERR_LIB_SYS, S_ISREG(status.st_mode) ? EFBIG : EINVAL);
  return 1;
}

SSL_CTX *rialto_tls_serving(const char *chain, const char *key) {
  SSL_CTX *context = make(TLS1_2_VERSION);
  if (context == NULL) return NULL;
  if (is_too_long(chain) || is_too_long(key)) return dropped(context);
  SSL_CTX_set_default_passwd_cb(context, no_passphrase);
  int is_loaded = SSL_CTX_use_certificate_chain_file(context, chain) == 1 &&
      SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1 && SSL_CTX_check_private_key(context) == 1;
  return is_loaded ? context : dropped(context);
}

static int narrow(const X509 *certificate, int64_t *from, int64_t *until) {
  struct tm first, last;
  if (!ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &first)) return 0;
  if (!ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &last)) return 0;
  int64_t start = timegm(&first), end = timegm(&last);
  if (start > *from) *from = start;
  if (end < *until) *until = end;
  return 1;
}

int rialto_tls_validity(SSL_CTX *context, int64_t *from, int64_t *until) {
  *from = INT64_MIN;
  *until = INT64_MAX;
  const X509 *own = SSL_CTX_get0_certificate(context);
  STACK_OF(X509) *chain = NULL;
  if (own == NULL || !narrow(own, from, until) || !SSL_CTX_get0_chain_certs(context, &chain)) return rialto_tls_failed;
  // Clients may reach a root without the further ones, so those may have expired.
  return sk_X509_num(chain) < 1 || narrow(sk_X509_value(chain, 0), from, until) ? 0 : rialto_tls_failed;
}

void rialto_tls_context_free(SSL_CTX *context) { SSL_CTX_free(context); }

// MARK: Sessions

SSL *rialto_tls_new(SSL_CTX *context, int is_server) {
  SSL *tls = SSL_new(context);
  BIO *in = BIO_new(BIO_s_mem());
  BIO *out = BIO_new(BIO_s_mem());
  if (tls == NULL || in == NULL || out == NULL) {
    SSL_free(tls);
    BIO_free(in);
    BIO_free(out);
    return NULL;
  }
  SSL_set_bio(tls, in, out);
  is_server ? SSL_set_accept_state(tls) : SSL_set_connect_state(tls);
  return tls;
}

void rialto_tls_free(SSL *tls) { SSL_free(tls); }

int rialto_tls_feed(SSL *tls, const void *bytes, size_t count) {
  // `SSL_get_error` believes whatever another user of OpenSSL has left on this thread.
  if (ERR_peek_error() != 0) ERR_clear_error();
  size_t written = 0;
  return count == 0 || BIO_write_ex(SSL_get_rbio(tls), bytes, count, &written) == 1 ? 0 : rialto_tls_failed;
}

static int outcome(SSL *tls, int result) {
  if (result > 0) return result;
  switch (SSL_get_error(tls, result)) {
  case SSL_ERROR_WANT_READ: return 0;
  case SSL_ERROR_ZERO_RETURN: return rialto_tls_ended;
  default: return rialto_tls_failed;
  }
}

int rialto_tls_shake(SSL *tls) {
  int result = outcome(tls, SSL_do_handshake(tls));
  return result < 0 ? rialto_tls_failed : result;
}

int rialto_tls_read(SSL *tls, void *bytes, size_t count) {
  if (BIO_ctrl_pending(SSL_get_rbio(tls)) == 0 && !SSL_has_pending(tls)) return 0;
  return outcome(tls, SSL_read(tls, bytes, count > INT_MAX ? INT_MAX : (int)count));
}

int rialto_tls_write(SSL *tls, const void *bytes, size_t count) {
  size_t written = 0;
  return SSL_write_ex(tls, bytes, count, &written) == 1 ? 0 : rialto_tls_failed;
}

void rialto_tls_end(SSL *tls) { SSL_shutdown(tls); }

size_t rialto_tls_waiting(SSL *tls) { return BIO_ctrl_pending(SSL_get_wbio(tls)); }

void rialto_tls_take(SSL *tls, void *bytes, size_t count) {
  size_t taken = 0;
  BIO_read_ex(SSL_get_wbio(tls), bytes, count, &taken);
}

int rialto_tls_binding(SSL *tls, unsigned char *bytes) {
  static const char label[] = "EXPORTER-Channel-Binding";
  return SSL_export_keying_material(tls, bytes, 32, label, sizeof label - 1, NULL, 0, 0) == 1 ? 0 : rialto_tls_failed;
}

const char *rialto_tls_reason(void) {
  unsigned long error = ERR_get_error();
  ERR_clear_error();
  const char *reason = ERR_SYSTEM_ERROR(error) ? strerror(ERR_GET_REASON(error)) : ERR_reason_error_string(error);
  return reason == NULL ? "unknown reason" : reason;
}
