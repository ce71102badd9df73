// Exposes the Kerberos operations to JS. A call to the KDC cannot be interrupted, so each call runs on a
// detached thread: unlike a `worker`, it is never joined, and cannot delay shutdown.
#include <stdatomic.h>

#include "../base/threads.h"
#include "operations.h"

enum { MAX_EXIT_DELAY_MS = 100 };

struct call {
  struct hub hub;
  // Orders the thread's wakeup and the closing of the hub.
  pthread_mutex_t mutex;
  // The hub and the thread. The last one to finish frees the call.
  atomic_int owner_count;
  struct kerberos_request request;
  struct kerberos_result result;
};

static atomic_int running_count;

// `atexit` is in a static part of glibc, which the addon does not link.
int __cxa_atexit(void (*hook)(void *), void *argument, void *library);

// The library's destructors free state that a running call uses. A call that outlasts this delay is waiting
// for the network.
static void await_running_calls(void *unused) {
  (void)unused;
  for (int i = 0; i < MAX_EXIT_DELAY_MS && running_count > 0; i++) usleep(1000);
}

static void register_exit_hook(void) { __cxa_atexit(await_running_calls, nullptr, nullptr); }

static void release_call(struct call *call) {
  if (--call->owner_count > 0) return;
  kerberos_release_result(&call->result);
  free(call->request.context.value);
  free(call->request.input.value);
  pthread_mutex_destroy(&call->mutex);
  free(call);
}

// Returns null if the property is absent.
static napi_value property_of(napi_env env, napi_value object, const char *name) {
  napi_value value;
  napi_valuetype type = napi_undefined;
  if (napi_get_named_property(env, object, name, &value) == napi_ok) napi_typeof(env, value, &type);
  return type == napi_undefined ? nullptr : value;
}

static bool read_text(napi_env env, napi_value object, const char *name, char *text) {
  napi_value value = property_of(env, object, name);
  return !value || addon_string(env, value, text, MAX_KERBEROS_TEXT_BYTES);
}

static bool read_buffer(napi_env env, napi_value object, const char *name, struct gss_buffer *copy) {
  napi_value value = property_of(env, object, name);
  struct bytes bytes = value ? addon_bytes(env, value) : (struct bytes){0};
  if (bytes.length == 0) return !addon_exception_pending(env);
  *copy = (struct gss_buffer){bytes.length, malloc(bytes.length)};
  if (copy->value) memcpy(copy->value, bytes.data, bytes.length);
  return copy->value != nullptr;
}

// Throws and returns null on failure.
static struct call *create_call(napi_env env, napi_value object) {
  if (kerberos_load()) return addon_throw(env, "the Kerberos library is not loaded"), nullptr;
  struct call *call = calloc(1, sizeof *call);
  if (!call) return addon_throw(env, "out of memory"), nullptr;
  pthread_mutex_init(&call->mutex, nullptr);
  call->owner_count = 1;
  struct kerberos_request *request = &call->request;
  if (read_text(env, object, "operation", request->operation) &&
      read_text(env, object, "principal", request->principal) &&
      read_text(env, object, "keytab", request->keytab) && read_text(env, object, "cache", request->cache) &&
      read_text(env, object, "service", request->service) && read_text(env, object, "host", request->host) &&
      read_buffer(env, object, "context", &request->context) &&
      read_buffer(env, object, "input", &request->input))
    return call;
  release_call(call);
  return addon_throw(env, "out of memory"), nullptr;
}

static napi_value make_text(napi_env env, const char *text) {
  napi_value value;
  TRY(napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &value));
  return value;
}

static napi_value make_buffer(napi_env env, struct gss_buffer buffer) {
  napi_value value;
  TRY(napi_create_buffer_copy(env, buffer.length, buffer.value ? buffer.value : "", nullptr, &value));
  return value;
}

static napi_value make_result(napi_env env, const struct kerberos_result *result) {
  napi_value object;
  TRY(napi_create_object(env, &object));
  TRY(napi_set_named_property(env, object, "error", make_text(env, result->error)));
  TRY(napi_set_named_property(env, object, "code", addon_make_number(env, result->code)));
  TRY(napi_set_named_property(env, object, "lifetimeSeconds",
                              addon_make_number(env, result->lifetime_seconds)));
  TRY(napi_set_named_property(env, object, "defaultRealm", make_text(env, result->default_realm)));
  TRY(napi_set_named_property(env, object, "context", make_buffer(env, result->context)));
  TRY(napi_set_named_property(env, object, "output", make_buffer(env, result->output)));
  TRY(napi_set_named_property(env, object, "client", make_buffer(env, result->client)));
  return object;
}

static void *run_call(void *data) {
  struct call *call = data;
  kerberos_execute(&call->request, &call->result);
  pthread_mutex_lock(&call->mutex);
  if (!call->hub.closing) hub_wake(&call->hub);
  pthread_mutex_unlock(&call->mutex);
  release_call(call);
  running_count--;
  return nullptr;
}

static void close_call(struct hub *hub) {
  struct call *call = CONTAINER_OF(hub, struct call, hub);
  pthread_mutex_lock(&call->mutex);
  hub_close(hub);
  pthread_mutex_unlock(&call->mutex);
}

static void on_finished(struct hub *hub) {
  struct call *call = CONTAINER_OF(hub, struct call, hub);
  pthread_mutex_lock(&call->mutex);
  napi_value result = make_result(hub->env, &call->result);
  pthread_mutex_unlock(&call->mutex);
  if (result) hub_call(hub, 1, &result);
  close_call(hub);
}

static void on_closed(struct hub *hub) { release_call(CONTAINER_OF(hub, struct call, hub)); }

static int start_call(napi_env env, struct call *call, napi_value callback) {
  static const struct hub_events events = {.ready = on_finished, .teardown = close_call, .closed = on_closed};
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, register_exit_hook);
  int error = hub_open(&call->hub, env, callback, &events);
  if (error < 0) {
    release_call(call);
    return error;
  }
  call->owner_count++;
  running_count++;
  pthread_t thread;
  if (thread_start(&thread, run_call, call)) {
    pthread_detach(thread);
    return 0;
  }
  running_count--;
  call->owner_count--;
  hub_close(&call->hub);
  return -EAGAIN;
}

static napi_value js_load(napi_env env, napi_callback_info info) {
  (void)info;
  const char *problem = kerberos_load();
  return make_text(env, problem ? problem : "");
}

static napi_value js_start(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  struct call *call = addon_arguments(env, info, arguments, 2) ? create_call(env, arguments[0]) : nullptr;
  return call ? addon_make_number(env, start_call(env, call, arguments[1])) : nullptr;
}

static napi_value js_run(napi_env env, napi_callback_info info) {
  napi_value request;
  struct call *call = addon_arguments(env, info, &request, 1) ? create_call(env, request) : nullptr;
  if (!call) return nullptr;
  kerberos_execute(&call->request, &call->result);
  napi_value result = make_result(env, &call->result);
  release_call(call);
  return result;
}

bool kerberos_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"kerberosLoad", js_load},
      {"kerberosStart", js_start},
      {"kerberosRun", js_run},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
