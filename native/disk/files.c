// Synchronous positional I/O, which takes 1-2 microseconds per call on cached data. Operations that may block
// on the device are in file-threads.c. Only src/io/node/addon/file-operations.ts calls these functions.
#include "files.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/uio.h>

#include "page-cache.h"

// Platform-independent open modes. Must match FileMode in file-operations.ts.
enum file_mode { MODE_CREATE, MODE_OPEN_OR_CREATE, MODE_READ_WRITE, MODE_READ };
static const int mode_flags[] = {O_RDWR | O_CREAT | O_EXCL, O_RDWR | O_CREAT, O_RDWR, O_RDONLY};
// PERMISSIONS must match FILE_MODE in permissions.ts.
enum { PATH_BYTES = 4096, PERMISSIONS = 0660 };

static int open_retrying(const char *path, int flags) {
  int fd;
  do fd = open(path, flags | O_CLOEXEC, PERMISSIONS);
  while (fd < 0 && errno == EINTR);
  return fd < 0 ? -errno : fd;
}

int64_t file_write(int fd, const struct iovec *parts, int count, int64_t position) {
  ssize_t written;
  do written = pwritev(fd, parts, count, position);
  while (written < 0 && errno == EINTR);
  return written < 0 ? -errno : written;
}

// fileOpen(path, mode) -> descriptor
static napi_value file_open(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  char path[PATH_BYTES];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  int64_t mode = addon_integer(env, arguments[1]);
  if (mode < 0 || mode > MODE_READ) addon_throw(env, "invalid file mode");
  size_t length = 0;
  if (napi_get_value_string_utf8(env, arguments[0], nullptr, 0, &length) == napi_ok && length >= sizeof path)
    return addon_make_number(env, -ENAMETOOLONG);
  if (!addon_string(env, arguments[0], path, sizeof path)) return nullptr;
  int fd = open_retrying(path, mode_flags[mode]);
  // A read that follows a write would otherwise update the access time, which costs a journal entry. This
  // fails for a file of another owner. `open` would fail too, even after it has created the file.
  if (fd >= 0) (void)fcntl(fd, F_SETFL, O_NOATIME);
  return addon_make_number(env, fd);
}

// fileClose(descriptor)
static napi_value file_close(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (addon_arguments(env, info, arguments, 1)) close((int)addon_integer(env, arguments[0]));
  return nullptr;
}

// fileWrite(descriptor, buffer, start, position) -> bytes written. Writes from `start` to the end of the
// buffer; the write may be short.
static napi_value file_write_one(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  if (!addon_arguments(env, info, arguments, 4)) return nullptr;
  struct bytes bytes = addon_bytes(env, arguments[1]);
  int64_t start = addon_integer(env, arguments[2]), position = addon_integer(env, arguments[3]);
  if (start < 0 || (uint64_t)start > bytes.length) addon_throw(env, "start is out of bounds");
  if (addon_exception_pending(env)) return nullptr;
  struct iovec part = {bytes.data + start, bytes.length - (size_t)start};
  return addon_make_number(env,
                           (double)file_write((int)addon_integer(env, arguments[0]), &part, 1, position));
}

// fileRead(descriptor, target, start, length, position) -> bytes read, 0 at EOF
static napi_value file_read(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  if (!addon_arguments(env, info, arguments, 5)) return nullptr;
  int fd = (int)addon_integer(env, arguments[0]);
  struct bytes target = addon_bytes(env, arguments[1]);
  int64_t start = addon_integer(env, arguments[2]), length = addon_integer(env, arguments[3]);
  int64_t position = addon_integer(env, arguments[4]);
  if (start < 0 || length < 0 || (uint64_t)(start + length) > target.length)
    addon_throw(env, "the target buffer is too small");
  if (addon_exception_pending(env)) return nullptr;
  ssize_t bytes_read;
  do bytes_read = pread(fd, target.data + start, (size_t)length, position);
  while (bytes_read < 0 && errno == EINTR);
  return addon_make_number(env, bytes_read < 0 ? -errno : (double)bytes_read);
}

// Reads from the page cache. Returns the number of bytes read, which is short only at EOF, or a negative
// errno: -EAGAIN if part of the range is not cached.
static int64_t read_cached(int fd, struct iovec target, int64_t position) {
  size_t total = 0;
  while (total < target.iov_len) {
    struct iovec rest = {(uint8_t *)target.iov_base + total, target.iov_len - total};
    ssize_t bytes_read = file_read_nowait(fd, &rest, position + (int64_t)total);
    // Without RWF_NOWAIT support a cache miss cannot be detected, so fall back to a read that may block.
    if (bytes_read < 0 && (errno == EOPNOTSUPP || errno == ENOSYS))
      bytes_read = preadv(fd, &rest, 1, position + (int64_t)total);
    if (bytes_read < 0 && errno != EINTR) return -errno;
    if (bytes_read == 0) break;
    if (bytes_read > 0) total += (size_t)bytes_read;
  }
  return (int64_t)total;
}

// fileReadCached(descriptor, target, start, length, position) -> bytes read, 0 at EOF, or -EAGAIN if the read
// would block
static napi_value file_read_cached(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  if (!addon_arguments(env, info, arguments, 5)) return nullptr;
  struct bytes target = addon_bytes(env, arguments[1]);
  int64_t start = addon_integer(env, arguments[2]), length = addon_integer(env, arguments[3]);
  if (start < 0 || length < 0 || (uint64_t)(start + length) > target.length)
    addon_throw(env, "the target buffer is too small");
  if (addon_exception_pending(env)) return nullptr;
  struct iovec vector = {target.data + start, (size_t)length};
  return addon_make_number(env, (double)read_cached((int)addon_integer(env, arguments[0]), vector,
                                                    addon_integer(env, arguments[4])));
}

// fileTruncate(descriptor, size) -> 0
static napi_value file_truncate(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  int fd = (int)addon_integer(env, arguments[0]), result;
  int64_t size = addon_integer(env, arguments[1]);
  do result = ftruncate(fd, size);
  while (result < 0 && errno == EINTR);
  return addon_make_number(env, result < 0 ? -errno : 0);
}

// fileEvict(descriptor, position, size) -> 0
static napi_value file_evict_tail(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  int fd = (int)addon_integer(env, arguments[0]);
  int64_t position = addon_integer(env, arguments[1]), size = addon_integer(env, arguments[2]);
  return addon_make_number(env, file_evict(fd, position, size));
}

// fileNoReadAhead(descriptor). Disables the kernel's read-ahead on the descriptor.
static napi_value file_no_read_ahead(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (addon_arguments(env, info, arguments, 1))
    posix_fadvise((int)addon_integer(env, arguments[0]), 0, 0, POSIX_FADV_RANDOM);
  return nullptr;
}

// The kernel doubles the descriptor table when it is full. In a multithreaded process each resize waits for
// an RCU grace period, about 7 ms. This thread grows the table up front so that other threads do not stall.
static void *reserve_descriptors(void *data) {
  int fd = open("/dev/null", O_RDONLY | O_CLOEXEC),
      high = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, (int)(intptr_t)data);
  if (high >= 0) close(high);
  if (fd >= 0) close(fd);
  return nullptr;
}

// fileReserve(count). Grows the descriptor table to `count` entries in the background, ignoring failures.
static napi_value file_reserve(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  pthread_t thread;
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  intptr_t count = (intptr_t)addon_integer(env, arguments[0]);
  // Block signals in the new thread; Node's threads handle them.
  sigset_t all, old_mask;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &old_mask);
  if (pthread_create(&thread, nullptr, reserve_descriptors, (void *)count) == 0) pthread_detach(thread);
  pthread_sigmask(SIG_SETMASK, &old_mask, nullptr);
  return nullptr;
}

// Takes a write lock on the entire file. An open file description (OFD) lock is not released by closing
// another descriptor, and it conflicts with the POSIX record locks that Apache Kafka uses. Kernels before
// 3.15 lack OFD locks, so fall back to a POSIX lock there.
static int lock_descriptor(int fd) {
  struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
  int result = fcntl(fd, F_OFD_SETLK, &lock);
  if (result < 0 && errno == EINVAL) result = fcntl(fd, F_SETLK, &lock);
  return result < 0 ? -errno : 0;
}

// fileLock(path) -> a descriptor that holds the lock until closed, or -EAGAIN if the file is already locked
static napi_value file_lock(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  char path[PATH_BYTES];
  if (!addon_arguments(env, info, arguments, 1) || !addon_string(env, arguments[0], path, sizeof path))
    return nullptr;
  int fd = open_retrying(path, O_RDWR | O_CREAT);
  int error = fd < 0 ? fd : lock_descriptor(fd);
  if (error < 0 && fd >= 0) close(fd);
  // fcntl may report a lock conflict as EACCES. The same error from open is a real permission problem.
  return addon_make_number(env, error == -EACCES && fd >= 0 ? -EAGAIN : error < 0 ? error : fd);
}

// pageCacheState(descriptor, position, length, probe) -> enum cache_state. Reports whether a range is in the
// page cache.
static napi_value file_get_cache_state(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  bool probe = false;
  if (!addon_arguments(env, info, arguments, 4)) return nullptr;
  napi_get_value_bool(env, arguments[3], &probe);
  int fd = (int)addon_integer(env, arguments[0]);
  return addon_make_number(
      env, file_cache_state(fd, addon_integer(env, arguments[1]), addon_integer(env, arguments[2]), probe));
}

bool files_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"fileOpen", file_open},
      {"fileClose", file_close},
      {"fileWrite", file_write_one},
      {"fileRead", file_read},
      {"fileTruncate", file_truncate},
      {"fileEvict", file_evict_tail},
      {"fileLock", file_lock},
      {"pageCacheState", file_get_cache_state},
      {"fileReadCached", file_read_cached},
      {"fileReserve", file_reserve},
      {"fileNoReadAhead", file_no_read_ahead},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
