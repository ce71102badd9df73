// JS bindings for TLS handshakes, documented in binding.ts. JS decides when a handshake starts, when it
// advances and which certificates it accepts.
#include "connection.h"
#include "handshake.h"
#include "reactor.h"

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
  int length = openssl.i2d_X509(certificate, nullptr);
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
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  SSL_CTX *context = addon_external(env, arguments[3]);
  if (!reactor || !context || !addon_string(env, arguments[4], server_name, sizeof server_name))
    return nullptr;
  struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  // A connection that has closed in the meantime is reported by its event.
  if (!connection || connection->handshake || connection->transport.tls) return addon_make_number(env, 0);
  return addon_make_number(env, handshake_begin(reactor, connection, context, server_name));
}

// tlsHandshake(handle, slot, generation, verify) -> a handshake status, or a negated OpenSSL error code
static napi_value tls_advance(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  if (!connection || !connection->handshake) return addon_make_number(env, HANDSHAKE_WAITING);
  struct js_verifier js = {.verifier = {js_accepts}, .env = env, .function = arguments[3]};
  return addon_make_number(env, handshake_advance(reactor, connection, &js.verifier));
}

// tlsStop(handle)
static napi_value tls_stop(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (reactor) handshakes_stop(reactor);
  return nullptr;
}

bool tls_handshake_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"tlsStart", tls_start}, {"tlsHandshake", tls_advance}, {"tlsStop", tls_stop}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
