// Common includes, Node-API helpers and an intrusive list.
//
// Functions exported to JS return a result >= 0 or a negative errno. They throw only on invalid arguments,
// which indicate a bug in the caller. All state is per instance, so a process can run several instances and
// several Node threads.
#ifndef ODRADEK_ADDON_H
#define ODRADEK_ADDON_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAPI_VERSION 8
#include <node_api.h>

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))
#define CONTAINER_OF(pointer, type, member) ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

// Returns from the calling function with a pending JS exception if a Node-API call fails.
#define TRY(call)                                                            \
  do {                                                                       \
    if ((call) != napi_ok) return addon_throw(env, #call), (napi_value)NULL; \
  } while (0)

// Node or head of a circular doubly linked list. An unlinked node and an empty list point to themselves.
struct link {
  struct link *next, *previous;
};

static inline void link_init(struct link *link) { link->next = link->previous = link; }
static inline bool link_empty(const struct link *link) { return link->next == link; }

static inline void link_append(struct link *list, struct link *link) {
  link->previous = list->previous;
  link->next = list;
  list->previous->next = link;
  list->previous = link;
}

static inline void link_prepend(struct link *list, struct link *link) { link_append(list->next, link); }

static inline void link_remove(struct link *link) {
  link->previous->next = link->next;
  link->next->previous = link->previous;
  link_init(link);
}

// The memory of a JS buffer or typed array; valid while the JS object is alive.
struct bytes {
  uint8_t *data;
  size_t length;
};

// Throws an error unless one is already pending.
void addon_throw(napi_env env, const char *message);
// Reads `count` arguments. Throws and returns false if there are fewer.
bool addon_arguments(napi_env env, napi_callback_info info, napi_value *values, size_t count);
// On a type mismatch these conversions throw and return 0, an empty range or NULL.
double addon_number(napi_env env, napi_value value);
int64_t addon_integer(napi_env env, napi_value value);
struct bytes addon_bytes(napi_env env, napi_value value);
// Converts the three arguments `buffer, start, end`. Also throws if the range is out of bounds.
struct bytes addon_range(napi_env env, const napi_value *values);
void *addon_external(napi_env env, napi_value value);
// Copies a JS string into `text`. Throws and returns false if the value is not a string or is longer than
// `capacity - 1` bytes.
bool addon_string(napi_env env, napi_value value, char *text, size_t capacity);
bool addon_exception_pending(napi_env env);
napi_value addon_make_number(napi_env env, double number);

// A native function and the name it is exported under.
struct addon_function {
  const char *name;
  napi_callback callback;
};
bool addon_define(napi_env env, napi_value exports, const struct addon_function *functions, size_t count);

// Each subsystem registers its exports.
bool crc32c_define(napi_env env, napi_value exports);
bool memory_define(napi_env env, napi_value exports);
bool scheduling_define(napi_env env, napi_value exports);
bool records_define(napi_env env, napi_value exports);
bool validator_define(napi_env env, napi_value exports);
bool io_pool_define(napi_env env, napi_value exports);
bool files_define(napi_env env, napi_value exports);
bool listing_define(napi_env env, napi_value exports);
bool file_threads_define(napi_env env, napi_value exports);
bool network_define(napi_env env, napi_value exports);
bool tls_context_define(napi_env env, napi_value exports);
bool tls_handshake_define(napi_env env, napi_value exports);

#endif
