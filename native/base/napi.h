// Node-API helpers.
//
// Functions exported to JS return a result >= 0 or a negative errno. They throw only on invalid arguments,
// which indicate a bug in the caller. All state is per instance, so a process can run several instances and
// several Node threads.
#ifndef ODRADEK_NAPI_H
#define ODRADEK_NAPI_H

#define NAPI_VERSION 8
#include <node_api.h>

#include "common.h"

// Returns from the calling function with a pending JS exception if a Node-API call fails.
#define TRY(call)                                                                \
  do {                                                                           \
    if ((call) != napi_ok) return addon_throw(env, #call), (napi_value) nullptr; \
  } while (0)

// Throws an error unless one is already pending.
void addon_throw(napi_env env, const char *message);
// Reads `count` arguments. Throws and returns false if there are fewer.
bool addon_arguments(napi_env env, napi_callback_info info, napi_value *values, size_t count);
// On a type mismatch these conversions throw and return 0, an empty range or null.
double addon_number(napi_env env, napi_value value);
int64_t addon_integer(napi_env env, napi_value value);
struct bytes addon_bytes(napi_env env, napi_value value);
// Converts the three arguments `buffer, start, end`. Also throws if the range is out of bounds.
struct bytes addon_range(napi_env env, const napi_value *values);
void *addon_external(napi_env env, napi_value value);
// Copies a JS string into `text`. Returns false if the value is not a string, contains a NUL or is longer
// than `capacity - 1` bytes.
bool addon_try_string(napi_env env, napi_value value, char *text, size_t capacity);
// Like `addon_try_string`, but also throws if it fails.
bool addon_string(napi_env env, napi_value value, char *text, size_t capacity);
bool addon_exception_pending(napi_env env);
napi_value addon_make_number(napi_env env, double number);

// A native function and the name it is exported under.
struct addon_function {
  const char *name;
  napi_callback callback;
};
bool addon_define(napi_env env, napi_value exports, const struct addon_function *functions, size_t count);

#endif
