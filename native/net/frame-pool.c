// See frame-pool.h.
#include "frame-pool.h"

#include <sys/mman.h>

#include "schedule.h"

static bool pool_set(struct reactor *reactor, uint32_t index, napi_value value) {
  napi_env env = reactor->hub.env;
  napi_value shared, array;
  return napi_get_reference_value(env, reactor->shared, &shared) == napi_ok &&
         napi_get_element(env, shared, SHARED_POOL, &array) == napi_ok &&
         napi_set_element(env, array, index, value) == napi_ok;
}

static void pool_drop(struct reactor *reactor, uint32_t index) {
  reactor->pool[index] = (struct pool_buffer){0};
  napi_value undefined;
  if (!reactor->shut_down && napi_get_undefined(reactor->hub.env, &undefined) == napi_ok)
    pool_set(reactor, index, undefined);
}

// Returns the pages fully inside the range to the OS. They read as zeros afterward.
static void release_pages(uint8_t *data, size_t length) {
  uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
  uintptr_t start = ((uintptr_t)data + page - 1) / page * page,
            end = ((uintptr_t)data + length) / page * page;
  if (end > start) madvise((void *)start, end - start, MADV_DONTNEED);
}

bool pool_trim(struct reactor *reactor) {
  if (!reactor->pool_resident) return false;
  if (reactor->now_ms - reactor->pool_used_ms < POOL_TRIM_MS) return true;
  for (uint32_t i = 0; i < reactor->pool_count; i++) {
    const struct pool_buffer *buffer = &reactor->pool[i];
    if (buffer->data && !buffer->busy) release_pages(buffer->data, buffer->capacity);
  }
  reactor->pool_resident = false;
  return false;
}

// Records that a buffer became idle and schedules `pool_trim`.
static void pool_note_idle(struct reactor *reactor) {
  reactor->pool_used_ms = reactor->now_ms;
  if (reactor->pool_resident || reactor->shut_down) return;
  reactor->pool_resident = true;
  reactor_tick_within(reactor, TICK_MAX_MS * 10);
}

void pool_release(struct reactor *reactor, uint32_t index) {
  struct pool_buffer *buffer = &reactor->pool[index];
  buffer->busy = false;
  pool_note_idle(reactor);
  if (buffer->capacity > POOL_MAX_BUFFER_BYTES ||
      reactor->pool_idle_bytes + buffer->capacity > POOL_MAX_IDLE_BYTES)
    pool_drop(reactor, index);
  else reactor->pool_idle_bytes += buffer->capacity;
}

static uint32_t pool_size_class(uint32_t min_bytes) {
  uint32_t capacity = 2 * SMALL_FRAME_BYTES;
  while (capacity < min_bytes && capacity < POOL_MAX_BUFFER_BYTES) capacity *= 2;
  if (capacity >= min_bytes) return capacity;
  return (min_bytes + FRAME_HEADROOM_BYTES - 1) / FRAME_HEADROOM_BYTES * FRAME_HEADROOM_BYTES;
}

// Returns the index of a free pool slot, or -1 if out of memory.
static int32_t pool_free_slot(struct reactor *reactor) {
  for (uint32_t i = 0; i < reactor->pool_count; i++)
    if (!reactor->pool[i].data) return (int32_t)i;
  void *pool = realloc(reactor->pool, (reactor->pool_count + 16) * sizeof *reactor->pool);
  if (!pool) return -1;
  reactor->pool = pool;
  memset(reactor->pool + reactor->pool_count, 0, 16 * sizeof *reactor->pool);
  reactor->pool_count += 16;
  return (int32_t)reactor->pool_count - 16;
}

int32_t pool_adopt(struct reactor *reactor, uint8_t *data, size_t capacity) {
  bool fits = capacity <= POOL_MAX_BUFFER_BYTES && capacity == pool_size_class((uint32_t)capacity) &&
              reactor->pool_idle_bytes + capacity <= POOL_MAX_IDLE_BYTES;
  int32_t index = fits ? pool_free_slot(reactor) : -1;
  if (index < 0) return -1;
  reactor->pool[index] = (struct pool_buffer){.data = data, .capacity = (uint32_t)capacity};
  reactor->pool_idle_bytes += capacity;
  pool_note_idle(reactor);
  return index;
}

int32_t pool_acquire(struct reactor *reactor, uint32_t min_bytes) {
  uint32_t capacity = pool_size_class(min_bytes);
  for (uint32_t i = 0; i < reactor->pool_count; i++) {
    struct pool_buffer *buffer = &reactor->pool[i];
    if (!buffer->data || buffer->busy || buffer->capacity != capacity) continue;
    buffer->busy = true;
    reactor->pool_idle_bytes -= capacity;
    return (int32_t)i;
  }
  int32_t index = pool_free_slot(reactor);
  napi_value buffer;
  void *data;
  if (index < 0 || napi_create_buffer(reactor->hub.env, capacity, &data, &buffer) != napi_ok ||
      !pool_set(reactor, (uint32_t)index, buffer)) {
    napi_value exception;
    if (addon_exception_pending(reactor->hub.env))
      napi_get_and_clear_last_exception(reactor->hub.env, &exception);
    return -1;
  }
  reactor->pool[index] = (struct pool_buffer){.data = data, .capacity = capacity, .busy = true};
  return index;
}
