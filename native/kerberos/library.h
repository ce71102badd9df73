// The part of MIT Kerberos that the addon uses. It is declared here and loaded on first use, so that neither
// building nor loading the addon requires it.
#ifndef ODRADEK_KERBEROS_LIBRARY_H
#define ODRADEK_KERBEROS_LIBRARY_H

#include "../base/common.h"

enum { GSS_C_INITIATE = 1, GSS_C_ACCEPT = 2 };
enum { GSS_C_GSS_CODE = 1, GSS_C_MECH_CODE = 2 };
enum { GSS_C_INTEG_FLAG = 32, KRB5_NT_UNKNOWN = 0 };
#define GSS_C_INDEFINITE UINT32_MAX

struct gss_buffer {
  size_t length;
  void *value;
};

struct gss_oid {
  uint32_t length;
  const void *elements;
};

struct gss_oid_set {
  size_t count;
  const struct gss_oid *elements;
};

struct gss_store_entry {
  const char *key, *value;
};

struct gss_store {
  uint32_t count;
  const struct gss_store_entry *elements;
};

struct krb5_creds {
  int32_t magic;
  void *client, *server;
  struct {
    int32_t magic, enctype;
    unsigned length;
    uint8_t *contents;
  } keyblock;
  uint32_t authtime, starttime, endtime, renew_till;
  unsigned is_skey;
  int32_t ticket_flags;
  void *addresses;
  struct {
    int32_t magic;
    unsigned length;
    char *data;
  } ticket, second_ticket;
  void *authdata;
};

// Opaque handles are `void *`.
#define KERBEROS_FUNCTIONS(X)                                                                                \
  X(uint32_t, gss_import_name, uint32_t *, struct gss_buffer *, const struct gss_oid *, void **)             \
  X(uint32_t, gss_display_name, uint32_t *, void *, struct gss_buffer *, void *)                             \
  X(uint32_t, gss_display_status, uint32_t *, uint32_t, int, void *, uint32_t *, struct gss_buffer *)        \
  X(uint32_t, gss_acquire_cred_from, uint32_t *, void *, uint32_t, const struct gss_oid_set *, int,          \
    const struct gss_store *, void **, void *, uint32_t *)                                                   \
  X(uint32_t, gss_init_sec_context, uint32_t *, void *, void **, void *, const struct gss_oid *, uint32_t,   \
    uint32_t, void *, struct gss_buffer *, void *, struct gss_buffer *, uint32_t *, uint32_t *)              \
  X(uint32_t, gss_accept_sec_context, uint32_t *, void **, void *, struct gss_buffer *, void *, void **,     \
    void *, struct gss_buffer *, uint32_t *, uint32_t *, void **)                                            \
  X(uint32_t, gss_export_sec_context, uint32_t *, void **, struct gss_buffer *)                              \
  X(uint32_t, gss_import_sec_context, uint32_t *, struct gss_buffer *, void **)                              \
  X(uint32_t, gss_delete_sec_context, uint32_t *, void **, struct gss_buffer *)                              \
  X(uint32_t, gss_wrap, uint32_t *, void *, int, uint32_t, struct gss_buffer *, int *, struct gss_buffer *)  \
  X(uint32_t, gss_unwrap, uint32_t *, void *, struct gss_buffer *, struct gss_buffer *, int *, uint32_t *)   \
  X(uint32_t, gss_release_buffer, uint32_t *, struct gss_buffer *)                                           \
  X(uint32_t, gss_release_name, uint32_t *, void **)                                                         \
  X(uint32_t, gss_release_cred, uint32_t *, void **)                                                         \
  X(int32_t, krb5_init_context, void **)                                                                     \
  X(void, krb5_free_context, void *)                                                                         \
  X(const char *, krb5_get_error_message, void *, int32_t)                                                   \
  X(void, krb5_free_error_message, void *, const char *)                                                     \
  X(int32_t, krb5_get_default_realm, void *, char **)                                                        \
  X(void, krb5_free_default_realm, void *, char *)                                                           \
  X(int32_t, krb5_parse_name, void *, const char *, void **)                                                 \
  X(int32_t, krb5_sname_to_principal, void *, const char *, const char *, int32_t, void **)                  \
  X(void, krb5_free_principal, void *, void *)                                                               \
  X(int32_t, krb5_unparse_name, void *, void *, char **)                                                     \
  X(void, krb5_free_unparsed_name, void *, char *)                                                           \
  X(int32_t, krb5_kt_resolve, void *, const char *, void **)                                                 \
  X(int32_t, krb5_kt_close, void *, void *)                                                                  \
  X(int32_t, krb5_cc_resolve, void *, const char *, void **)                                                 \
  X(int32_t, krb5_cc_close, void *, void *)                                                                  \
  X(int32_t, krb5_get_init_creds_opt_alloc, void *, void **)                                                 \
  X(int32_t, krb5_get_init_creds_opt_set_out_ccache, void *, void *, void *)                                 \
  X(void, krb5_get_init_creds_opt_free, void *, void *)                                                      \
  X(int32_t, krb5_get_init_creds_keytab, void *, struct krb5_creds *, void *, void *, int32_t, const char *, \
    void *)                                                                                                  \
  X(void, krb5_free_cred_contents, void *, struct krb5_creds *)

struct kerberos_library {
#define KERBEROS_DECLARE(result, name, ...) result (*name)(__VA_ARGS__);
  KERBEROS_FUNCTIONS(KERBEROS_DECLARE)
};

// Valid after `kerberos_load` has succeeded.
extern struct kerberos_library mit;

// Returns null, or the reason why the library cannot be used.
const char *kerberos_load(void);

#endif
