// Blocking Kerberos operations. A security context travels between them in its exported form, so no handle
// outlives an operation. `KerberosBinding` in binding.ts documents the requests and results.
#ifndef ODRADEK_KERBEROS_OPERATIONS_H
#define ODRADEK_KERBEROS_OPERATIONS_H

#include "library.h"

enum { MAX_KERBEROS_TEXT_BYTES = 4096 };

// Absent strings are empty.
struct kerberos_request {
  char operation[MAX_KERBEROS_TEXT_BYTES];
  char principal[MAX_KERBEROS_TEXT_BYTES], keytab[MAX_KERBEROS_TEXT_BYTES], cache[MAX_KERBEROS_TEXT_BYTES];
  char service[MAX_KERBEROS_TEXT_BYTES], host[MAX_KERBEROS_TEXT_BYTES];
  struct gss_buffer context, input;
};

struct kerberos_result {
  char error[MAX_KERBEROS_TEXT_BYTES];  // empty on success
  int32_t code;
  uint32_t lifetime_seconds;
  char default_realm[MAX_KERBEROS_TEXT_BYTES];
  struct gss_buffer context, output, client;
};

// Requires a loaded library and a zeroed result. Safe to call from any thread.
void kerberos_execute(struct kerberos_request *request, struct kerberos_result *result);
void kerberos_release_result(struct kerberos_result *result);

#endif
