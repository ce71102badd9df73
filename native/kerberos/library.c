// Loads MIT Kerberos. See library.h.
#include "library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>

struct kerberos_library mit;

static char load_problem[512];

// Deep binding keeps the library from calling Node's OpenSSL instead of the one it was built for. It would
// also bypass a preloaded allocator, whose memory the library would then pass to glibc's `free`.
static int binding_flag(void) {
#ifdef RTLD_DEEPBIND
  void *glibc = dlopen("libc.so.6", RTLD_NOW | RTLD_NOLOAD);
  // Unlike `malloc`, this function never resolves to a stub in the executable.
  if (glibc && dlsym(glibc, "valloc") == dlsym(RTLD_DEFAULT, "valloc")) return RTLD_DEEPBIND;
#endif
  return 0;
}

static void load(void) {
  void *library = dlopen("libgssapi_krb5.so.2", RTLD_NOW | RTLD_LOCAL | binding_flag());
#define KERBEROS_RESOLVE(result, name, ...) &&(mit.name = (result (*)(__VA_ARGS__))dlsym(library, #name))
  if (library KERBEROS_FUNCTIONS(KERBEROS_RESOLVE)) return;
  snprintf(load_problem, sizeof load_problem, "%s", dlerror());
}

const char *kerberos_load(void) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, load);
  return load_problem[0] ? load_problem : nullptr;
}
