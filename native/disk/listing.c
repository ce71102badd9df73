// Lists a directory synchronously, or a directory and its immediate subdirectories on a worker thread. The
// result is a single string, because creating a JS value per name and number costs more than the system
// calls. It is parsed by src/io/node/addon/directory-listing.ts.
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "../base/napi.h"

enum {
  PATH_BYTES = 4096,
  // Maximum size of an entry without its name: kind, size, mtime, separators and the terminating NUL.
  ENTRY_METADATA_BYTES = 64,
};

// Directory entry kinds. Must match KINDS in directory-listing.ts.
enum { KIND_FILE, KIND_DIRECTORY, KIND_OTHER };

struct text {
  char *bytes;
  size_t length, capacity;
};

// Combined listing of several directories. No more are added once it exceeds `max_bytes`.
struct tree {
  struct text text;
  size_t max_bytes;
};

static int text_reserve(struct text *text, size_t extra_bytes) {
  if (text->length + extra_bytes <= text->capacity) return 0;
  size_t capacity = (text->length + extra_bytes) * 2;
  char *bytes = realloc(text->bytes, capacity);
  if (!bytes) return -ENOMEM;
  text->bytes = bytes;
  text->capacity = capacity;
  return 0;
}

// Appends `/name/kind/size/milliseconds` for one entry, skipping entries that no longer exist. Returns the
// entry's kind or a negative errno.
static int text_append_entry(struct text *text, int directory, const char *name) {
  struct stat status;
  if (fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
    // The entry was deleted after readdir. Any kind but KIND_DIRECTORY makes the caller move on.
    return errno == ENOENT ? KIND_OTHER : -errno;
  size_t max_length = strlen(name) + ENTRY_METADATA_BYTES;
  if (text_reserve(text, max_length) < 0) return -ENOMEM;
  int kind = S_ISREG(status.st_mode) ? KIND_FILE : S_ISDIR(status.st_mode) ? KIND_DIRECTORY : KIND_OTHER;
  long long size = kind == KIND_FILE ? (long long)status.st_size : 0;
  long long milliseconds = (long long)status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000;
  text->length += (size_t)snprintf(text->bytes + text->length, max_length, "/%s/%d/%lld/%lld", name, kind,
                                   size, milliseconds);
  return kind;
}

static void list_subdirectory(struct tree *tree, int parent, const char *name);

// Appends the entries of an open directory and closes it. If `tree` is not null, also lists each subdirectory
// into `tree`. Returns 0 or a negative errno.
static int list_entries(struct text *text, int fd, struct tree *tree) {
  DIR *directory = fdopendir(fd);
  int error = directory ? 0 : -errno;
  if (!directory) close(fd);
  while (error >= 0) {
    errno = 0;
    const struct dirent *entry = readdir(directory);
    if (!entry) {
      error = -errno;
      break;
    }
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
    error = text_append_entry(text, fd, entry->d_name);
    if (error == KIND_DIRECTORY && tree) list_subdirectory(tree, fd, entry->d_name);
  }
  if (directory) closedir(directory);
  return error < 0 ? error : 0;
}

static int open_directory(int parent, const char *name, int flags) {
  int fd;
  do fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | flags);
  while (fd < 0 && errno == EINTR);
  return fd < 0 ? -errno : fd;
}

// Appends a subdirectory's name, its entries and a NUL byte. Skips unreadable directories.
static void list_subdirectory(struct tree *tree, int parent, const char *name) {
  struct text *text = &tree->text;
  size_t start = text->length, name_bytes = strlen(name);
  if (start > tree->max_bytes || text_reserve(text, name_bytes) < 0) return;
  int fd = open_directory(parent, name, O_NOFOLLOW);
  if (fd < 0) return;
  memcpy(text->bytes + start, name, name_bytes);
  text->length += name_bytes;
  if (list_entries(text, fd, nullptr) < 0 || text_reserve(text, 1) < 0) text->length = start;
  else text->bytes[text->length++] = 0;
}

// fileList(path) -> the encoded directory entries in no particular order, or a negative errno
static napi_value file_list(napi_env env, napi_callback_info info) {
  napi_value arguments[1], value = nullptr;
  char path[PATH_BYTES];
  if (!addon_arguments(env, info, arguments, 1) || !addon_string(env, arguments[0], path, sizeof path))
    return nullptr;
  struct text text = {nullptr, 0, 0};
  int fd = open_directory(AT_FDCWD, path, 0), error = fd < 0 ? fd : list_entries(&text, fd, nullptr);
  if (error < 0) value = addon_make_number(env, error);
  else napi_create_string_utf8(env, text.length > 0 ? text.bytes : "", text.length, &value);
  free(text.bytes);
  return value;
}

struct list_job {
  napi_async_work work;
  napi_ref done;
  struct tree tree;
  char path[PATH_BYTES];
};

// Runs on the libuv thread pool.
static void list_job_run(napi_env env, void *data) {
  (void)env;
  struct list_job *list_job = data;
  struct text root = {nullptr, 0, 0}, *text = &list_job->tree.text;
  int fd = open_directory(AT_FDCWD, list_job->path, 0);
  // The root directory comes last, with an empty name.
  if (fd >= 0 && list_entries(&root, fd, &list_job->tree) == 0 && text_reserve(text, root.length + 1) == 0) {
    if (root.length > 0) memcpy(text->bytes + text->length, root.bytes, root.length);
    text->length += root.length;
    text->bytes[text->length++] = 0;
  }
  free(root.bytes);
}

static void list_job_free(napi_env env, struct list_job *list_job) {
  if (list_job->done) napi_delete_reference(env, list_job->done);
  if (list_job->work) napi_delete_async_work(env, list_job->work);
  free(list_job->tree.text.bytes);
  free(list_job);
}

static void list_job_complete(napi_env env, napi_status status, void *data) {
  struct list_job *list_job = data;
  const struct text *listing = &list_job->tree.text;
  napi_value done, receiver, text, exception;
  bool callable = status == napi_ok && napi_get_reference_value(env, list_job->done, &done) == napi_ok &&
                  napi_get_global(env, &receiver) == napi_ok &&
                  napi_create_string_utf8(env, listing->length > 0 ? listing->bytes : "", listing->length,
                                          &text) == napi_ok;
  list_job_free(env, list_job);
  if (!callable || napi_call_function(env, receiver, done, 1, &text, nullptr) != napi_pending_exception)
    return;
  if (napi_get_and_clear_last_exception(env, &exception) == napi_ok) napi_fatal_exception(env, exception);
}

// fileListInside(path, maxBytes, done) -> 0. Calls `done` with the listing of the directory and its
// subdirectories.
static napi_value file_list_tree(napi_env env, napi_callback_info info) {
  napi_value arguments[3], name;
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  struct list_job *list_job = calloc(1, sizeof *list_job);
  if (!list_job) return addon_make_number(env, -ENOMEM);
  list_job->tree.max_bytes = (size_t)addon_integer(env, arguments[1]);
  if (addon_exception_pending(env) ||
      !addon_string(env, arguments[0], list_job->path, sizeof list_job->path)) {
    free(list_job);
    return nullptr;
  }
  if (napi_create_string_utf8(env, "odradek", NAPI_AUTO_LENGTH, &name) == napi_ok &&
      napi_create_reference(env, arguments[2], 1, &list_job->done) == napi_ok &&
      napi_create_async_work(env, nullptr, name, list_job_run, list_job_complete, list_job,
                             &list_job->work) == napi_ok &&
      napi_queue_async_work(env, list_job->work) == napi_ok)
    return addon_make_number(env, 0);
  list_job_free(env, list_job);
  return addon_make_number(env, -EAGAIN);
}

bool listing_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {{"fileList", file_list},
                                                    {"fileListInside", file_list_tree}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
