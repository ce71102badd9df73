// Copies between a local file and an object of the directory store. It blocks a thread of libuv's pool, so
// only the remote storage worker, which is a separate process, uses it.
//
// Uploads bypass the page cache if possible. Caching them would evict log data and take most of the CPU time.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "../base/napi.h"

enum { BLOCK_BYTES = 4096 };

struct copy_job {
  napi_async_work work;
  napi_deferred deferred;
  int source, target;
  off_t from, to;
  int64_t length, result;
  bool is_upload;
};

// copy_file_range(2) can share blocks instead of copying them, but only within one file system.
static ssize_t copy_some(const struct copy_job *job, int64_t offset) {
  off_t from = job->from + offset, to = job->to + offset;
  size_t length = (size_t)(job->length - offset);
  ssize_t copied = syscall(SYS_copy_file_range, job->source, &from, job->target, &to, length, 0);
  if (copied >= 0) return copied;
  if (errno != EXDEV && errno != ENOSYS && errno != EOPNOTSUPP && errno != EINVAL && errno != EPERM)
    return -1;
  return lseek(job->target, to, SEEK_SET) < 0 ? -1 : sendfile(job->target, job->source, &from, length);
}

// The device reads the source's cached pages. Only the kernel accesses the mapping, so an unreadable page
// results in EFAULT instead of SIGBUS.
static int64_t upload_direct(const struct copy_job *job, size_t length) {
  void *pages = mmap(nullptr, length, PROT_READ, MAP_SHARED | MAP_POPULATE, job->source, job->from);
  if (pages == MAP_FAILED) return 0;
  int64_t written = pwrite(job->target, pages, length, job->to);
  if (written < 0) written = errno == EINVAL || errno == EFAULT || errno == EINTR ? 0 : -errno;
  munmap(pages, length);
  // The last page of a file that is too short is padded with zeros.
  struct stat status;
  if (written > 0 && (fstat(job->source, &status) < 0 || status.st_size < job->from + written)) return 0;
  return written;
}

// Copies as many leading blocks as possible with O_DIRECT. Returns the bytes copied or a negative errno.
static int64_t copy_direct(const struct copy_job *job) {
  size_t length = (size_t)(job->length - job->length % BLOCK_BYTES);
  if (length == 0 || job->from % BLOCK_BYTES != 0 || job->to % BLOCK_BYTES != 0) return 0;
  int object = job->target, flags = fcntl(object, F_GETFL);
  if (flags < 0 || fcntl(object, F_SETFL, flags | O_DIRECT) < 0) return 0;
  int64_t copied = upload_direct(job, length);
  return fcntl(object, F_SETFL, flags) < 0 ? -errno : copied;
}

static void copy_run(napi_env env, void *data) {
  (void)env;
  struct copy_job *job = data;
  job->result = job->is_upload ? copy_direct(job) : 0;
  while (job->result >= 0 && job->result < job->length) {
    ssize_t copied = copy_some(job, job->result);
    if (copied == 0) break;
    if (copied > 0) job->result += copied;
    else if (errno != EINTR) job->result = -errno;
  }
}

static void copy_complete(napi_env env, napi_status status, void *data) {
  struct copy_job *job = data;
  double result = status == napi_ok ? (double)job->result : -EAGAIN;
  if (job->deferred) napi_resolve_deferred(env, job->deferred, addon_make_number(env, result));
  if (job->work) napi_delete_async_work(env, job->work);
  free(job);
}

// fileCopy(source, from, target, to, length, isUpload) -> a promise of the bytes copied
static napi_value file_copy(napi_env env, napi_callback_info info) {
  napi_value arguments[6], name, promise = nullptr;
  if (!addon_arguments(env, info, arguments, 6)) return nullptr;
  struct copy_job *job = calloc(1, sizeof *job);
  if (!job) return addon_make_number(env, -ENOMEM);
  job->source = (int)addon_integer(env, arguments[0]);
  job->from = addon_integer(env, arguments[1]);
  job->target = (int)addon_integer(env, arguments[2]);
  job->to = addon_integer(env, arguments[3]);
  job->length = addon_integer(env, arguments[4]);
  napi_get_value_bool(env, arguments[5], &job->is_upload);
  if (addon_exception_pending(env) || napi_create_promise(env, &job->deferred, &promise) != napi_ok ||
      napi_create_string_utf8(env, "odradek", NAPI_AUTO_LENGTH, &name) != napi_ok ||
      napi_create_async_work(env, nullptr, name, copy_run, copy_complete, job, &job->work) != napi_ok ||
      napi_queue_async_work(env, job->work) != napi_ok)
    copy_complete(env, napi_generic_failure, job);
  return promise;
}

bool copy_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {{"fileCopy", file_copy}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
