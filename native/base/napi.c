// Node-API helpers. See napi.h.
#include "napi.h"

bool addon_exception_pending(napi_env env) {
  bool pending = true;
  napi_is_exception_pending(env, &pending);
  return pending;
}

void addon_throw(napi_env env, const char *message) {
  if (!addon_exception_pending(env)) napi_throw_type_error(env, nullptr, message);
}

bool addon_arguments(napi_env env, napi_callback_info info, napi_value *values, size_t count) {
  size_t actual_count = count;
  if (napi_get_cb_info(env, info, &actual_count, values, nullptr, nullptr) == napi_ok &&
      actual_count >= count)
    return true;
  addon_throw(env, "too few arguments");
  return false;
}

double addon_number(napi_env env, napi_value value) {
  double number = 0;
  if (napi_get_value_double(env, value, &number) != napi_ok) addon_throw(env, "expected a number");
  return number;
}

int64_t addon_integer(napi_env env, napi_value value) {
  int64_t number = 0;
  if (napi_get_value_int64(env, value, &number) != napi_ok) addon_throw(env, "expected a number");
  return number;
}

static size_t element_bytes(napi_typedarray_type type) {
  switch (type) {
    case napi_int8_array:
    case napi_uint8_array:
    case napi_uint8_clamped_array:
      return 1;
    case napi_int16_array:
    case napi_uint16_array:
      return 2;
    case napi_int32_array:
    case napi_uint32_array:
    case napi_float32_array:
      return 4;
    default:
      return 8;
  }
}

struct bytes addon_bytes(napi_env env, napi_value value) {
  napi_typedarray_type type = napi_uint8_array;
  size_t length = 0;
  void *data = nullptr;
  if (napi_get_typedarray_info(env, value, &type, &length, &data, nullptr, nullptr) != napi_ok) {
    addon_throw(env, "expected a buffer");
    return (struct bytes){nullptr, 0};
  }
  return (struct bytes){data, length * element_bytes(type)};
}

struct bytes addon_range(napi_env env, const napi_value *values) {
  struct bytes bytes = addon_bytes(env, values[0]);
  int64_t start = addon_integer(env, values[1]), end = addon_integer(env, values[2]);
  if (start >= 0 && end >= start && (uint64_t)end <= bytes.length)
    return (struct bytes){bytes.data + start, (size_t)(end - start)};
  addon_throw(env, "range is out of bounds");
  return (struct bytes){nullptr, 0};
}

void *addon_external(napi_env env, napi_value value) {
  void *pointer = nullptr;
  if (napi_get_value_external(env, value, &pointer) != napi_ok) addon_throw(env, "expected a handle");
  return pointer;
}

bool addon_try_string(napi_env env, napi_value value, char *text, size_t capacity) {
  size_t length = 0;
  return napi_get_value_string_utf8(env, value, nullptr, 0, &length) == napi_ok && length < capacity &&
         napi_get_value_string_utf8(env, value, text, capacity, &length) == napi_ok && strlen(text) == length;
}

bool addon_string(napi_env env, napi_value value, char *text, size_t capacity) {
  if (addon_try_string(env, value, text, capacity)) return true;
  addon_throw(env, "expected a string within the length limit and without NUL characters");
  return false;
}

napi_value addon_make_number(napi_env env, double number) {
  napi_value value = nullptr;
  napi_create_double(env, number, &value);
  return value;
}

bool addon_define(napi_env env, napi_value exports, const struct addon_function *functions, size_t count) {
  for (size_t i = 0; i < count; i++) {
    napi_value function;
    if (napi_create_function(env, functions[i].name, NAPI_AUTO_LENGTH, functions[i].callback, nullptr,
                             &function) != napi_ok ||
        napi_set_named_property(env, exports, functions[i].name, function) != napi_ok)
      return false;
  }
  return true;
}
