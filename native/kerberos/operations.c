// Blocking Kerberos operations. See operations.h.
#include "operations.h"

#include <netdb.h>
#include <stdio.h>

// RFC 1964, sections 1 and 2.1.
static const struct gss_oid KERBEROS_V5 = {9, "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"};
static const struct gss_oid PRINCIPAL_NAME = {10, "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01"};
static const struct gss_oid HOST_BASED_NAME = {10, "\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04"};

// One operation and its handles, which `kerberos_execute` releases.
struct scope {
  struct kerberos_request *request;
  struct kerberos_result *result;
  uint32_t minor;
  void *krb5, *principal;
  void *own_name, *peer_name, *credential, *context;
};

static bool krb5_ok(struct scope *s, int32_t code) {
  if (code == 0) return true;
  const char *message = mit.krb5_get_error_message(s->krb5, code);
  snprintf(s->result->error, sizeof s->result->error, "%s", message[0] ? message : "Unknown error");
  mit.krb5_free_error_message(s->krb5, message);
  s->result->code = code;
  return false;
}

// A request for another round also counts as a failure, because a SASL client needs only one.
static bool gss_ok(struct scope *s, uint32_t major) {
  if (major == 0) return true;
  // The library substitutes numbers from here upward for a minor status of 0.
  enum { FIRST_SUBSTITUTE_CODE = 100000 };
  int32_t code = (int32_t)s->minor;
  bool has_detail = code != 0 && (code < FIRST_SUBSTITUTE_CODE || code >= 2 * FIRST_SUBSTITUTE_CODE);
  uint32_t ignored, position = 0;
  struct gss_buffer text = {0};
  mit.gss_display_status(&ignored, has_detail ? s->minor : major,
                         has_detail ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, nullptr, &position, &text);
  char *error = s->result->error;
  if (text.length > 0) snprintf(error, sizeof s->result->error, "%.*s", (int)text.length, (char *)text.value);
  if (!error[0]) snprintf(error, sizeof s->result->error, "GSSAPI status %#x", major);
  mit.gss_release_buffer(&ignored, &text);
  s->result->code = code;
  return false;
}

static bool import_name(struct scope *s, char *text, const struct gss_oid *type, void **name) {
  return gss_ok(s, mit.gss_import_name(&s->minor, &(struct gss_buffer){strlen(text), text}, type, name));
}

// An empty principal or location selects the library's default.
static bool acquire(struct scope *s, int usage, struct gss_store_entry location) {
  char *principal = s->request->principal;
  if (principal[0] && !import_name(s, principal, &PRINCIPAL_NAME, &s->own_name)) return false;
  const struct gss_oid_set mechanisms = {1, &KERBEROS_V5};
  const struct gss_store store = {1, &location};
  return gss_ok(
      s, mit.gss_acquire_cred_from(&s->minor, s->own_name, GSS_C_INDEFINITE, &mechanisms, usage,
                                   location.value[0] ? &store : nullptr, &s->credential, nullptr, nullptr));
}

static bool export_context(struct scope *s) {
  return gss_ok(s, mit.gss_export_sec_context(&s->minor, &s->context, &s->result->context));
}

static bool import_context(struct scope *s) {
  return gss_ok(s, mit.gss_import_sec_context(&s->minor, &s->request->context, &s->context));
}

static bool find_key(struct scope *s) {
  return acquire(s, GSS_C_ACCEPT, (struct gss_store_entry){"keytab", s->request->keytab});
}

static bool accept_ticket(struct scope *s) {
  struct kerberos_result *result = s->result;
  char *realm;
  if (mit.krb5_get_default_realm(s->krb5, &realm) == 0) {
    snprintf(result->default_realm, sizeof result->default_realm, "%s", realm);
    mit.krb5_free_default_realm(s->krb5, realm);
  }
  return find_key(s) &&
         gss_ok(s, mit.gss_accept_sec_context(&s->minor, &s->context, s->credential, &s->request->input,
                                              nullptr, &s->peer_name, nullptr, &result->output, nullptr,
                                              nullptr, nullptr)) &&
         gss_ok(s, mit.gss_display_name(&s->minor, s->peer_name, &result->client, nullptr)) &&
         export_context(s);
}

static bool log_in(struct scope *s) {
  void *krb5 = s->krb5, *keytab = nullptr, *cache = nullptr, *options = nullptr;
  struct krb5_creds ticket = {0};
  bool ok =
      krb5_ok(s, mit.krb5_parse_name(krb5, s->request->principal, &s->principal)) &&
      (!s->request->keytab[0] || krb5_ok(s, mit.krb5_kt_resolve(krb5, s->request->keytab, &keytab))) &&
      krb5_ok(s, mit.krb5_cc_resolve(krb5, s->request->cache, &cache)) &&
      krb5_ok(s, mit.krb5_get_init_creds_opt_alloc(krb5, &options)) &&
      krb5_ok(s, mit.krb5_get_init_creds_opt_set_out_ccache(krb5, options, cache)) &&
      krb5_ok(s, mit.krb5_get_init_creds_keytab(krb5, &ticket, s->principal, keytab, 0, nullptr, options));
  s->result->lifetime_seconds = ticket.endtime - ticket.authtime;
  mit.krb5_free_cred_contents(krb5, &ticket);
  if (options) mit.krb5_get_init_creds_opt_free(krb5, options);
  if (cache) mit.krb5_cc_close(krb5, cache);
  if (keytab) mit.krb5_kt_close(krb5, keytab);
  return ok;
}

static bool initiate_to_peer(struct scope *s) {
  return acquire(s, GSS_C_INITIATE, (struct gss_store_entry){"ccache", s->request->cache}) &&
         gss_ok(s, mit.gss_init_sec_context(&s->minor, s->credential, &s->context, s->peer_name, &KERBEROS_V5,
                                            GSS_C_INTEG_FLAG, 0, nullptr, nullptr, nullptr,
                                            &s->result->output, nullptr, nullptr)) &&
         export_context(s);
}

static bool initiate(struct scope *s) {
  char *name;
  // With this name type, the library maps the host to a realm without resolving it.
  if (!krb5_ok(s, mit.krb5_sname_to_principal(s->krb5, s->request->host, s->request->service, KRB5_NT_UNKNOWN,
                                              &s->principal)) ||
      !krb5_ok(s, mit.krb5_unparse_name(s->krb5, s->principal, &name)))
    return false;
  bool ok = import_name(s, name, &PRINCIPAL_NAME, &s->peer_name);
  mit.krb5_free_unparsed_name(s->krb5, name);
  return ok && initiate_to_peer(s);
}

static bool initiate_canonical(struct scope *s) {
  char resolved[NI_MAXHOST], name[2 * MAX_KERBEROS_TEXT_BYTES];
  const char *host = s->request->host;
  struct addrinfo *address;
  // Kafka's clients look up the name of an IP address regardless of `rdns` in krb5.conf.
  if (getaddrinfo(host, nullptr, &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &address) == 0) {
    if (getnameinfo(address->ai_addr, address->ai_addrlen, resolved, sizeof resolved, nullptr, 0, 0) == 0)
      host = resolved;
    freeaddrinfo(address);
  }
  snprintf(name, sizeof name, "%s@%s", s->request->service, host);
  return import_name(s, name, &HOST_BASED_NAME, &s->peer_name) && initiate_to_peer(s);
}

static bool wrap(struct scope *s) {
  return import_context(s) && gss_ok(s, mit.gss_wrap(&s->minor, s->context, 0, 0, &s->request->input, nullptr,
                                                     &s->result->output));
}

static bool unwrap(struct scope *s) {
  // Without mutual authentication, implementations disagree on the first sequence number. Each side sends
  // only one message, so the supplementary bits, which report gaps, are irrelevant.
  const uint32_t error_bits = 0xffff0000;
  if (!import_context(s)) return false;
  uint32_t major =
      mit.gss_unwrap(&s->minor, s->context, &s->request->input, &s->result->output, nullptr, nullptr);
  return gss_ok(s, major & error_bits);
}

static bool dispatch(struct scope *s) {
  static const struct {
    const char *name;
    bool (*run)(struct scope *s);
  } operations[] = {
      {"find-key", find_key},
      {"accept", accept_ticket},
      {"login", log_in},
      {"initiate", initiate},
      {"initiate-canonical", initiate_canonical},
      {"wrap", wrap},
      {"unwrap", unwrap},
  };
  for (size_t i = 0; i < COUNT_OF(operations); i++)
    if (strcmp(operations[i].name, s->request->operation) == 0) return operations[i].run(s);
  return krb5_ok(s, EINVAL);
}

void kerberos_execute(struct kerberos_request *request, struct kerberos_result *result) {
  struct scope s = {.request = request, .result = result};
  if (!krb5_ok(&s, mit.krb5_init_context(&s.krb5))) return;
  dispatch(&s);
  if (s.context) mit.gss_delete_sec_context(&s.minor, &s.context, nullptr);
  if (s.credential) mit.gss_release_cred(&s.minor, &s.credential);
  if (s.own_name) mit.gss_release_name(&s.minor, &s.own_name);
  if (s.peer_name) mit.gss_release_name(&s.minor, &s.peer_name);
  mit.krb5_free_principal(s.krb5, s.principal);
  mit.krb5_free_context(s.krb5);
}

void kerberos_release_result(struct kerberos_result *result) {
  uint32_t ignored;
  mit.gss_release_buffer(&ignored, &result->context);
  mit.gss_release_buffer(&ignored, &result->output);
  mit.gss_release_buffer(&ignored, &result->client);
}
