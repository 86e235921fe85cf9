#include "checked_tls.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

static bool describe(X509 *certificate, EVP_PKEY *key, const char *names) {
  const long day = 24 * 60 * 60;
  X509_NAME *name = X509_get_subject_name(certificate);
  X509_EXTENSION *hosts = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
  bool is_done = hosts && X509_set_version(certificate, X509_VERSION_3) && X509_add_ext(certificate, hosts, -1) &&
      ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1) &&
      X509_gmtime_adj(X509_getm_notBefore(certificate), -day) &&
      X509_gmtime_adj(X509_getm_notAfter(certificate), 365 * day) &&
      X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const unsigned char *)"Rialto soak", -1, -1, 0) &&
      X509_set_issuer_name(certificate, name) && X509_set_pubkey(certificate, key) &&
      X509_sign(certificate, key, EVP_sha256());
  X509_EXTENSION_free(hosts);
  return is_done;
}

SSL_CTX *rialto_checked_issue(const char *names, int descriptor) {
  SSL_CTX *context = SSL_CTX_new(TLS_client_method());
  EVP_PKEY *key = EVP_EC_gen("P-256");
  X509 *certificate = X509_new();
  BIO *file = BIO_new_fd(descriptor, BIO_NOCLOSE);
  bool is_done = context && key && certificate && file && describe(certificate, key, names) &&
      PEM_write_bio_X509(file, certificate) && PEM_write_bio_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) &&
      X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate);
  BIO_free(file);
  X509_free(certificate);
  EVP_PKEY_free(key);
  if (is_done) return context;
  SSL_CTX_free(context);
  return NULL;
}

void rialto_checked_context_free(SSL_CTX *context) { SSL_CTX_free(context); }

SSL *rialto_checked_connect(SSL_CTX *context, int descriptor, const char *ip, const char **flaw) {
  SSL *tls = SSL_new(context);
  if (tls == NULL) return NULL;
  SSL_set_verify(tls, SSL_VERIFY_PEER, NULL);
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), ip) && SSL_set_fd(tls, descriptor) && SSL_connect(tls) == 1) {
    return tls;
  }
  if (SSL_get_verify_result(tls) != X509_V_OK) *flaw = X509_verify_cert_error_string(SSL_get_verify_result(tls));
  SSL_free(tls);
  return NULL;
}

void rialto_checked_free(SSL *tls) { SSL_free(tls); }

int rialto_checked_read(SSL *tls, void *bytes, int count) {
  while (true) {
    errno = 0;
    int result = SSL_read(tls, bytes, count);
    if (result > 0 || errno != EINTR) return result;
  }
}

bool rialto_checked_write(SSL *tls, const void *bytes, int count) { return SSL_write(tls, bytes, count) == count; }
