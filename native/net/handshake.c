// JS bindings for TLS handshakes, documented in binding.ts. JS decides when a handshake starts, when it
// advances and which certificates it accepts. Meanwhile the reactor only reports the socket's events.
#include "connection.h"
#include "reactor.h"
#include "schedule.h"

// Consults a JS function.
struct js_verifier {
  struct tls_verifier verifier;
  napi_env env;
  napi_value function;
};

static bool js_accepts(struct tls_verifier *verifier, const X509 *certificate, int error) {
  const struct js_verifier *js = CONTAINER_OF(verifier, struct js_verifier, verifier);
  napi_env env = js->env;
  napi_value arguments[3], receiver, result;
  int length = openssl.i2d_X509(certificate, NULL);
  void *data;
  if (length <= 0 || napi_create_buffer(env, (size_t)length, &data, &arguments[0]) != napi_ok) return false;
  unsigned char *der = data;
  arguments[1] = addon_make_number(env, error);
  const char *text = openssl.X509_verify_cert_error_string(error);
  bool accepted = false;
  return openssl.i2d_X509(certificate, &der) == length &&
         napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &arguments[2]) == napi_ok &&
         napi_get_undefined(env, &receiver) == napi_ok &&
         napi_call_function(env, receiver, js->function, 3, arguments, &result) == napi_ok &&
         napi_get_value_bool(env, result, &accepted) == napi_ok && accepted;
}

// tlsStart(handle, slot, generation, context, serverName) -> 0 or -errno
static napi_value tls_start(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  char server_name[256];
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return NULL;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  SSL_CTX *context = addon_external(env, arguments[3]);
  if (!reactor || !context || !addon_string(env, arguments[4], server_name, sizeof server_name)) return NULL;
  struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  // A connection that has closed in the meantime is reported by its event.
  if (!connection || connection->transport.tls) return addon_make_number(env, 0);
  connection->transport.tls = tls_open(connection->transport.fd, context, server_name);
  connection->handshaking = connection->transport.tls != NULL;
  return addon_make_number(env, connection->handshaking ? 0 : -ENOMEM);
}

// tlsHandshake(handle, slot, generation, verify) -> a handshake status, or a negated OpenSSL error code
static napi_value tls_advance(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return NULL;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return NULL;
  struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  if (!connection || !connection->handshaking) return addon_make_number(env, HANDSHAKE_WAITING);
  struct js_verifier js = {.verifier = {js_accepts}, .env = env, .function = arguments[3]};
  enum handshake_status status = tls_handshake(connection->transport.tls, &js.verifier);
  if (status == HANDSHAKE_FAILED) return addon_make_number(env, -tls_error(connection->transport.tls));
  if (status == HANDSHAKE_DONE) {
    connection->handshaking = false;
    connection->last_active_ms = hub_now_ms();
    // The first request may have been read together with the last handshake message.
    connection->readable = connection->writable = true;
    if (connection_has_work(connection)) connection_schedule(reactor, connection);
    reactor_rearm(reactor);
  }
  return addon_make_number(env, status);
}

bool tls_handshake_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {{"tlsStart", tls_start}, {"tlsHandshake", tls_advance}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
