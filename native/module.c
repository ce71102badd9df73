// The addon's entry point. See README.md for the layout.
#include "base/napi.h"

// Each subsystem registers its exports.
bool crc32c_define(napi_env env, napi_value exports);
bool memory_define(napi_env env, napi_value exports);
bool scheduling_define(napi_env env, napi_value exports);
bool records_define(napi_env env, napi_value exports);
bool validator_define(napi_env env, napi_value exports);
bool io_pool_define(napi_env env, napi_value exports);
bool files_define(napi_env env, napi_value exports);
bool copy_define(napi_env env, napi_value exports);
bool listing_define(napi_env env, napi_value exports);
bool file_threads_define(napi_env env, napi_value exports);
bool network_define(napi_env env, napi_value exports);
bool tls_context_define(napi_env env, napi_value exports);
bool tls_handshake_define(napi_env env, napi_value exports);
bool kerberos_define(napi_env env, napi_value exports);

static bool (*const subsystems[])(napi_env env, napi_value exports) = {
    crc32c_define,  memory_define,      scheduling_define,    records_define,  validator_define,
    io_pool_define, files_define,       copy_define,          listing_define,  file_threads_define,
    network_define, tls_context_define, tls_handshake_define, kerberos_define,
};

NAPI_MODULE_INIT() {
  for (size_t i = 0; i < COUNT_OF(subsystems); i++) {
    if (subsystems[i](env, exports)) continue;
    addon_throw(env, "failed to initialize the addon");
    return nullptr;
  }
  return exports;
}
