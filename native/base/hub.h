// A hub connects native code to Node's event loop. It combines an epoll set that the loop polls through a
// single handle, an eventfd for wakeups from any thread, a timer and a JS callback. The reactor and the file
// threads each have their own hub.
#ifndef ODRADEK_HUB_H
#define ODRADEK_HUB_H

#include "napi.h"

// Epoll data for the hub's internal descriptors. Other descriptors must use values below 2^63.
#define HUB_WAKE UINT64_MAX
#define HUB_TIMER (UINT64_MAX - 1)

struct uv_poll_s;
struct hub;

struct hub_events {
  // Called on the JS thread, inside a handle scope, when a watched descriptor is ready, `hub_wake` was called
  // or the timer fired.
  void (*ready)(struct hub *hub);
  // Called when the Node environment shuts down. Must release all resources and call `hub_close`.
  void (*teardown)(struct hub *hub);
  // Called after `hub_close`, once the loop has closed the handle. The hub's memory may now be freed.
  void (*closed)(struct hub *hub);
};

struct hub {
  napi_env env;
  const struct hub_events *events;
  int epoll_fd, event_fd, timer_fd;
  struct uv_poll_s *poll;
  uint32_t ref_count;  // keeps the event loop alive while nonzero
  bool background;     // never keeps the loop alive; set between `hub_open` and the first `hub_ref`
  bool closing;
  napi_ref callback;
  napi_async_context context;
  napi_async_cleanup_hook_handle cleanup;
};

// Opens a hub that invokes `callback`. Returns 0 or a negative errno. A failed open needs no cleanup.
int hub_open(struct hub *hub, napi_env env, napi_value callback, const struct hub_events *events);
// Closes the hub; `events->closed` is called later. Idempotent.
void hub_close(struct hub *hub);
// Schedules a call to `ready`. Safe to call from any thread while the hub is open.
void hub_wake(struct hub *hub);
// Consumes the pending wakeup so that it does not fire again. Only for hubs that watch no other descriptors.
void hub_drain(struct hub *hub);
// Schedules a call to `ready` after the delay, replacing any earlier timer.
void hub_set_timer(struct hub *hub, uint64_t delay_ms);
// Calls epoll_ctl(2) on the hub's epoll set. Returns 0 or a negative errno.
int hub_watch(struct hub *hub, int operation, int fd, uint32_t events, uint64_t data);
// A referenced hub keeps the event loop alive, unless `background` is set.
void hub_ref(struct hub *hub);
void hub_unref(struct hub *hub);
// Invokes the JS callback; call only from `ready`. Exceptions are reported as uncaught.
void hub_call(struct hub *hub, size_t count, const napi_value *arguments);
// Returns the monotonic time in milliseconds.
double hub_now_ms(void);

#endif
