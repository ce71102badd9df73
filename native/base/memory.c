// Process-wide memory management.
#include <stdlib.h>

#include "napi.h"

// Weak because only glibc provides it and the same binary must load with any libc.
extern int malloc_trim(size_t pad) __attribute__((weak));

// memoryTrim(). Returns free memory to the OS. Unlike other C libraries, glibc retains freed memory in
// per-thread arenas.
static napi_value memory_trim(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
  if (malloc_trim) malloc_trim(0);
  return nullptr;
}

bool memory_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {{"memoryTrim", memory_trim}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
