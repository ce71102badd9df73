// Creates OpenSSL contexts from keys and certificates that JS has loaded and validated. The settings mirror
// those of Node's TLS stack, so both implementations accept the same peers. Documented in binding.ts.
#include <limits.h>

#include "../base/napi.h"
#include "session.h"

enum { MAX_CIPHER_LIST_BYTES = 16 << 10 };

// The properties of `NativeTlsOptions`.
struct context_options {
  bool is_server, verifies_peer, requires_certificate, trusts_system_store, names_authorities;
  long min_version, max_version;
  char ciphers[MAX_CIPHER_LIST_BYTES], suites[MAX_CIPHER_LIST_BYTES];
  struct bytes key, chain, trusted, revocation_lists;
};

static napi_value property(napi_env env, napi_value object, const char *name) {
  napi_value value = nullptr;
  napi_get_named_property(env, object, name, &value);
  return value;
}

static bool flag(napi_env env, napi_value object, const char *name) {
  bool value = false;
  if (napi_get_value_bool(env, property(env, object, name), &value) != napi_ok)
    addon_throw(env, "expected a boolean");
  return value;
}

// Throws and returns false if a property has the wrong type.
static bool read_options(napi_env env, napi_value object, struct context_options *options) {
  options->is_server = flag(env, object, "isServer");
  options->verifies_peer = flag(env, object, "verifiesPeer");
  options->requires_certificate = flag(env, object, "requiresCertificate");
  options->trusts_system_store = flag(env, object, "trustsSystemStore");
  options->names_authorities = flag(env, object, "namesAuthorities");
  options->min_version = (long)addon_integer(env, property(env, object, "minVersion"));
  options->max_version = (long)addon_integer(env, property(env, object, "maxVersion"));
  addon_string(env, property(env, object, "ciphers"), options->ciphers, sizeof options->ciphers);
  addon_string(env, property(env, object, "suites"), options->suites, sizeof options->suites);
  options->key = addon_bytes(env, property(env, object, "key"));
  options->chain = addon_bytes(env, property(env, object, "chain"));
  options->trusted = addon_bytes(env, property(env, object, "trusted"));
  options->revocation_lists = addon_bytes(env, property(env, object, "revocationLists"));
  return !addon_exception_pending(env);
}

// --- PEM input ---

// Without this callback, OpenSSL would prompt for the password of an encrypted PEM block.
static int no_password(char *password, int capacity, int writing, void *data) {
  (void)password, (void)capacity, (void)writing, (void)data;
  return 0;
}

// Whether reading stopped at the end of the text rather than at a malformed block.
static bool reached_end(void) {
  if ((openssl.ERR_peek_error() & ERR_REASON_MASK) != PEM_R_NO_START_LINE) return false;
  openssl.ERR_clear_error();
  return true;
}

typedef bool pem_reader(SSL_CTX *context, BIO *pem, const struct context_options *options);

static bool read_pem(SSL_CTX *context, struct bytes text, pem_reader *reader,
                     const struct context_options *options) {
  if (text.length == 0) return true;
  BIO *pem = text.length <= INT_MAX ? openssl.BIO_new_mem_buf(text.data, (int)text.length) : nullptr;
  bool succeeded = pem && reader(context, pem, options);
  openssl.BIO_free(pem);
  return succeeded;
}

static bool use_key(SSL_CTX *context, BIO *pem, const struct context_options *options) {
  (void)options;
  EVP_PKEY *key = openssl.PEM_read_bio_PrivateKey(pem, nullptr, no_password, nullptr);
  bool used = key && openssl.SSL_CTX_use_PrivateKey(context, key);
  openssl.EVP_PKEY_free(key);
  return used;
}

static bool use_chain(SSL_CTX *context, BIO *pem, const struct context_options *options) {
  (void)options;
  X509 *certificate;
  for (bool leaf = true; (certificate = openssl.PEM_read_bio_X509_AUX(pem, nullptr, no_password, nullptr));
       leaf = false) {
    bool used = leaf ? openssl.SSL_CTX_use_certificate(context, certificate)
                     : openssl.SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, certificate);
    openssl.X509_free(certificate);
    if (!used) return false;
  }
  return reached_end();
}

static bool add_trusted(SSL_CTX *context, BIO *pem, const struct context_options *options) {
  for (X509 *certificate;
       (certificate = openssl.PEM_read_bio_X509_AUX(pem, nullptr, no_password, nullptr));) {
    bool added = openssl.X509_STORE_add_cert(openssl.SSL_CTX_get_cert_store(context), certificate) &&
                 (!options->names_authorities || openssl.SSL_CTX_add_client_CA(context, certificate));
    openssl.X509_free(certificate);
    if (!added) return false;
  }
  return reached_end();
}

static bool add_revocation_lists(SSL_CTX *context, BIO *pem, const struct context_options *options) {
  (void)options;
  X509_STORE *store = openssl.SSL_CTX_get_cert_store(context);
  for (X509_CRL *list; (list = openssl.PEM_read_bio_X509_CRL(pem, nullptr, no_password, nullptr));) {
    bool added = openssl.X509_STORE_add_crl(store, list);
    openssl.X509_CRL_free(list);
    if (!added) return false;
  }
  return reached_end() &&
         openssl.X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
}

// --- contexts ---

static bool configure_protocol(SSL_CTX *context, const struct context_options *options) {
  openssl.SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  if (options->is_server) openssl.SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
  openssl.SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS, nullptr);
  // OpenSSL then fetches many small records at a time, and allocates its buffer once for all of them.
  openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_READ_AHEAD, 1, nullptr);
  // Sessions are resumed only from tickets, which take no memory on the server.
  openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, nullptr);
  // OpenSSL applies an empty list, which disables all suites before TLS 1.3, but reports it as an error.
  if (!openssl.SSL_CTX_set_cipher_list(context, options->ciphers) && *options->ciphers) return false;
  openssl.ERR_clear_error();
  return (!*options->suites || openssl.SSL_CTX_set_ciphersuites(context, options->suites)) &&
         openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, options->min_version, nullptr) &&
         openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, options->max_version, nullptr);
}

static bool configure_verification(SSL_CTX *context, const struct context_options *options) {
  if (!options->verifies_peer) return true;
  int mode = SSL_VERIFY_PEER | (options->requires_certificate ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0);
  openssl.SSL_CTX_set_verify(context, mode, nullptr);
  tls_install_verifier(context);
  if (!options->is_server)
    return openssl.X509_STORE_set_flags(openssl.SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  // A resumed session would skip the verification of the client's certificate.
  openssl.SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  return openssl.SSL_CTX_set_num_tickets(context, 0);
}

static bool configure(SSL_CTX *context, const struct context_options *options) {
  return configure_protocol(context, options) && configure_verification(context, options) &&
         (!options->trusts_system_store || openssl.SSL_CTX_set_default_verify_paths(context)) &&
         read_pem(context, options->trusted, add_trusted, options) &&
         read_pem(context, options->revocation_lists, add_revocation_lists, options) &&
         read_pem(context, options->chain, use_chain, options) &&
         read_pem(context, options->key, use_key, options);
}

// Sessions hold their own references, so they may outlive the JS handle.
static void finalize(napi_env env, void *context, void *hint) {
  (void)env, (void)hint;
  openssl.SSL_CTX_free(context);
}

static const char *error_text(int error) {
  const char *reason = openssl.ERR_reason_error_string((unsigned long)error);
  return reason ? reason : "unknown TLS error";
}

static napi_value make_string(napi_env env, const char *text) {
  napi_value result;
  TRY(napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &result));
  return result;
}

// Throws and returns false if OpenSSL is unavailable.
static bool require_openssl(napi_env env) {
  const char *problem = openssl_load();
  if (problem) napi_throw_error(env, nullptr, problem);
  return !problem;
}

// tlsVersion() -> OpenSSL's version
static napi_value tls_version(napi_env env, napi_callback_info info) {
  (void)info;
  return require_openssl(env) ? make_string(env, openssl.OpenSSL_version(OPENSSL_VERSION_STRING)) : nullptr;
}

// tlsContext(options) -> handle
static napi_value tls_context(napi_env env, napi_callback_info info) {
  napi_value arguments[1], handle;
  struct context_options options;
  if (!addon_arguments(env, info, arguments, 1) || !require_openssl(env)) return nullptr;
  if (!read_options(env, arguments[0], &options)) return nullptr;
  openssl.ERR_clear_error();
  SSL_CTX *context =
      openssl.SSL_CTX_new(options.is_server ? openssl.TLS_server_method() : openssl.TLS_client_method());
  bool configured = context && configure(context, &options);
  int error = openssl_take_error();
  if (configured && napi_create_external(env, context, finalize, nullptr, &handle) == napi_ok) return handle;
  openssl.SSL_CTX_free(context);
  napi_throw_error(env, nullptr, error_text(error));
  return nullptr;
}

// tlsErrorText(error) -> OpenSSL's reason string
static napi_value tls_error_text(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1) || !require_openssl(env)) return nullptr;
  return make_string(env, error_text((int)addon_integer(env, arguments[0])));
}

bool tls_context_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"tlsVersion", tls_version}, {"tlsContext", tls_context}, {"tlsErrorText", tls_error_text}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
