// The part of OpenSSL's public API that the addon uses, resolved at run time from the library that Node
// exports. The declarations follow the ABI of OpenSSL 3, which is stable within the major version, so the
// addon builds without OpenSSL's headers and still loads into a Node that exports no OpenSSL.
#ifndef ODRADEK_OPENSSL_H
#define ODRADEK_OPENSSL_H

#include <stddef.h>
#include <stdint.h>

typedef struct bio_st BIO;
typedef struct bio_method_st BIO_METHOD;
typedef struct evp_pkey_st EVP_PKEY;
typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;
typedef struct ssl_method_st SSL_METHOD;
typedef struct x509_st X509;
typedef struct X509_crl_st X509_CRL;
typedef struct x509_store_st X509_STORE;
typedef struct x509_store_ctx_st X509_STORE_CTX;
typedef int pem_password_cb(char *, int, int, void *);

enum {
  BIO_CTRL_FLUSH = 11,
  BIO_FLAGS_READ = 0x01,
  BIO_FLAGS_SHOULD_RETRY = 0x08,
  BIO_TYPE_SOURCE_SINK = 0x0400,
  ERR_REASON_MASK = 0x7fffff,
  OPENSSL_VERSION_STRING = 6,
  PEM_R_NO_START_LINE = 108,
  SSL_CTRL_MODE = 33,
  SSL_CTRL_SET_READ_AHEAD = 41,
  SSL_CTRL_SET_SESS_CACHE_MODE = 44,
  SSL_CTRL_SET_TLSEXT_HOSTNAME = 55,
  SSL_CTRL_CHAIN_CERT = 89,
  SSL_CTRL_SET_MIN_PROTO_VERSION = 123,
  SSL_CTRL_SET_MAX_PROTO_VERSION = 124,
  SSL_ERROR_WANT_READ = 2,
  SSL_ERROR_ZERO_RETURN = 6,
  SSL_MODE_RELEASE_BUFFERS = 0x10,
  SSL_OP_NO_TICKET = 1 << 14,
  SSL_OP_CIPHER_SERVER_PREFERENCE = 1 << 22,
  SSL_OP_NO_RENEGOTIATION = 1 << 30,
  SSL_SESS_CACHE_OFF = 0,
  SSL_VERIFY_PEER = 0x01,
  SSL_VERIFY_FAIL_IF_NO_PEER_CERT = 0x02,
  TLSEXT_NAMETYPE_host_name = 0,
  X509_V_OK = 0,
  X509_V_ERR_UNSPECIFIED = 1,
  X509_V_ERR_CERT_SIGNATURE_FAILURE = 7,
  X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY = 20,
  X509_V_ERR_CERT_REJECTED = 28,
  X509_V_FLAG_CRL_CHECK = 0x4,
  X509_V_FLAG_CRL_CHECK_ALL = 0x8,
  X509_V_FLAG_PARTIAL_CHAIN = 0x80000,
};

// F(result, name, parameters...)
#define OPENSSL_FUNCTIONS(F)                                                                      \
  F(void, BIO_clear_flags, BIO *, int)                                                            \
  F(int, BIO_free, BIO *)                                                                         \
  F(void *, BIO_get_data, BIO *)                                                                  \
  F(int, BIO_get_new_index, void)                                                                 \
  F(BIO_METHOD *, BIO_meth_new, int, const char *)                                                \
  F(int, BIO_meth_set_ctrl, BIO_METHOD *, long (*)(BIO *, int, long, void *))                     \
  F(int, BIO_meth_set_read_ex, BIO_METHOD *, int (*)(BIO *, char *, size_t, size_t *))            \
  F(int, BIO_meth_set_write_ex, BIO_METHOD *, int (*)(BIO *, const char *, size_t, size_t *))     \
  F(BIO *, BIO_new, const BIO_METHOD *)                                                           \
  F(BIO *, BIO_new_mem_buf, const void *, int)                                                    \
  F(void, BIO_set_data, BIO *, void *)                                                            \
  F(void, BIO_set_flags, BIO *, int)                                                              \
  F(void, BIO_set_init, BIO *, int)                                                               \
  F(void, ERR_clear_error, void)                                                                  \
  F(unsigned long, ERR_peek_error, void)                                                          \
  F(const char *, ERR_reason_error_string, unsigned long)                                         \
  F(void, EVP_PKEY_free, EVP_PKEY *)                                                              \
  F(const char *, OpenSSL_version, int)                                                           \
  F(unsigned long, OpenSSL_version_num, void)                                                     \
  F(EVP_PKEY *, PEM_read_bio_PrivateKey, BIO *, EVP_PKEY **, pem_password_cb *, void *)           \
  F(X509 *, PEM_read_bio_X509_AUX, BIO *, X509 **, pem_password_cb *, void *)                     \
  F(X509_CRL *, PEM_read_bio_X509_CRL, BIO *, X509_CRL **, pem_password_cb *, void *)             \
  F(int, SSL_CTX_add_client_CA, SSL_CTX *, X509 *)                                                \
  F(long, SSL_CTX_ctrl, SSL_CTX *, int, long, void *)                                             \
  F(void, SSL_CTX_free, SSL_CTX *)                                                                \
  F(X509_STORE *, SSL_CTX_get_cert_store, const SSL_CTX *)                                        \
  F(SSL_CTX *, SSL_CTX_new, const SSL_METHOD *)                                                   \
  F(void, SSL_CTX_set_cert_verify_callback, SSL_CTX *, int (*)(X509_STORE_CTX *, void *), void *) \
  F(int, SSL_CTX_set_cipher_list, SSL_CTX *, const char *)                                        \
  F(int, SSL_CTX_set_ciphersuites, SSL_CTX *, const char *)                                       \
  F(int, SSL_CTX_set_default_verify_paths, SSL_CTX *)                                             \
  F(int, SSL_CTX_set_num_tickets, SSL_CTX *, size_t)                                              \
  F(uint64_t, SSL_CTX_set_options, SSL_CTX *, uint64_t)                                           \
  F(void, SSL_CTX_set_verify, SSL_CTX *, int, int (*)(int, X509_STORE_CTX *))                     \
  F(int, SSL_CTX_use_PrivateKey, SSL_CTX *, EVP_PKEY *)                                           \
  F(int, SSL_CTX_use_certificate, SSL_CTX *, X509 *)                                              \
  F(long, SSL_ctrl, SSL *, int, long, void *)                                                     \
  F(int, SSL_do_handshake, SSL *)                                                                 \
  F(void, SSL_free, SSL *)                                                                        \
  F(int, SSL_get_error, const SSL *, int)                                                         \
  F(void *, SSL_get_ex_data, const SSL *, int)                                                    \
  F(int, SSL_get_ex_data_X509_STORE_CTX_idx, void)                                                \
  F(int, SSL_in_init, const SSL *)                                                                \
  F(int, SSL_is_server, const SSL *)                                                              \
  F(SSL *, SSL_new, SSL_CTX *)                                                                    \
  F(int, SSL_read_ex, SSL *, void *, size_t, size_t *)                                            \
  F(void, SSL_set_accept_state, SSL *)                                                            \
  F(void, SSL_set_bio, SSL *, BIO *, BIO *)                                                       \
  F(void, SSL_set_connect_state, SSL *)                                                           \
  F(int, SSL_set_ex_data, SSL *, int, void *)                                                     \
  F(int, SSL_shutdown, SSL *)                                                                     \
  F(int, SSL_write_ex, SSL *, const void *, size_t, size_t *)                                     \
  F(const SSL_METHOD *, TLS_client_method, void)                                                  \
  F(const SSL_METHOD *, TLS_server_method, void)                                                  \
  F(void, X509_CRL_free, X509_CRL *)                                                              \
  F(X509 *, X509_STORE_CTX_get0_cert, const X509_STORE_CTX *)                                     \
  F(int, X509_STORE_CTX_get_error, const X509_STORE_CTX *)                                        \
  F(void *, X509_STORE_CTX_get_ex_data, const X509_STORE_CTX *, int)                              \
  F(void, X509_STORE_CTX_set_error, X509_STORE_CTX *, int)                                        \
  F(int, X509_STORE_add_cert, X509_STORE *, X509 *)                                               \
  F(int, X509_STORE_add_crl, X509_STORE *, X509_CRL *)                                            \
  F(int, X509_STORE_set_flags, X509_STORE *, unsigned long)                                       \
  F(void, X509_free, X509 *)                                                                      \
  F(int, X509_verify_cert, X509_STORE_CTX *)                                                      \
  F(const char *, X509_verify_cert_error_string, long)                                            \
  F(int, i2d_X509, const X509 *, unsigned char **)

struct openssl {
#define OPENSSL_DECLARE(result, name, ...) result (*name)(__VA_ARGS__);
  OPENSSL_FUNCTIONS(OPENSSL_DECLARE)
#undef OPENSSL_DECLARE
};

// Usable once `openssl_load` has succeeded.
extern struct openssl openssl;

// Resolves the functions, once per process. Returns null on success, and otherwise the reason.
const char *openssl_load(void);

// Returns the root cause from this thread's error queue as a positive number, even if the queue is empty.
// Clears the queue, because Node would attribute a leftover error to its own next OpenSSL call.
int openssl_take_error(void);

#endif
