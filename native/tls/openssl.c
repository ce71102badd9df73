// Resolves OpenSSL's functions from the running process. See openssl.h.
#include "openssl.h"

#include <dlfcn.h>
#include <pthread.h>

enum { SUPPORTED_MAJOR_VERSION = 3, UNKNOWN_ERROR = INT32_MAX };

struct openssl openssl;

static pthread_once_t load_once = PTHREAD_ONCE_INIT;
static const char *load_problem;

static void load(void) {
#define OPENSSL_RESOLVE(result, name, ...)                            \
  openssl.name = (result (*)(__VA_ARGS__))dlsym(RTLD_DEFAULT, #name); \
  if (!openssl.name) load_problem = "Node.js does not export the OpenSSL function " #name;
  OPENSSL_FUNCTIONS(OPENSSL_RESOLVE)
  if (!load_problem && openssl.OpenSSL_version_num() >> 28 != SUPPORTED_MAJOR_VERSION)
    load_problem = "Node.js does not use OpenSSL 3";
}

const char *openssl_load(void) {
  pthread_once(&load_once, load);
  return load_problem;
}

int openssl_take_error(void) {
  unsigned long error = openssl.ERR_peek_error();
  openssl.ERR_clear_error();
  // The top bit marks a system error. Like UNKNOWN_ERROR, it has no reason string.
  return error == 0 || error > INT32_MAX ? UNKNOWN_ERROR : (int)error;
}
