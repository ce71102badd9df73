// JS bindings for the reactor. Called by src/io/node/addon/network.ts and documented in binding.ts.
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "budget.h"
#include "connection.h"
#include "frame-pool.h"
#include "frames.h"
#include "handback.h"
#include "handoff.h"
#include "operations.h"
#include "reactor.h"
#include "schedule.h"
#include "sockets.h"

// The event loop and the JS handle both point to the reactor, so the last one to release it frees it.
static void finalize(napi_env env, void *data, void *hint) {
  (void)env, (void)hint;
  struct reactor *reactor = data;
  reactor->released_by_js = true;
  if (reactor->released_by_loop) reactor_free(reactor);
}

static struct bytes shared_bytes(napi_env env, napi_value shared, uint32_t index) {
  napi_value value;
  if (napi_get_element(env, shared, index, &value) == napi_ok) return addon_bytes(env, value);
  addon_throw(env, "a shared memory object is missing");
  return (struct bytes){nullptr, 0};
}

// Points the reactor at the shared memory allocated by JS. Throws and returns false on failure.
static bool attach(struct reactor *reactor, napi_env env, napi_value shared) {
  reactor->receive = shared_bytes(env, shared, SHARED_RECEIVE);
  reactor->arena = shared_bytes(env, shared, SHARED_ARENA);
  struct bytes frames = shared_bytes(env, shared, SHARED_FRAMES),
               events = shared_bytes(env, shared, SHARED_EVENTS);
  struct bytes results = shared_bytes(env, shared, SHARED_RESULTS),
               operations = shared_bytes(env, shared, SHARED_OPERATIONS);
  if (addon_exception_pending(env)) return false;
  reactor->frames = (int32_t *)(void *)frames.data;
  reactor->events = (double *)(void *)events.data;
  reactor->results = (double *)(void *)results.data;
  reactor->operations = (double *)(void *)operations.data;
  reactor->frame_capacity = (uint32_t)(frames.length / (FRAME_FIELDS * sizeof(int32_t)));
  reactor->event_capacity = (uint32_t)(events.length / (EVENT_FIELDS * sizeof(double)));
  reactor->operation_capacity = (uint32_t)(operations.length / sizeof(double));
  bool fits = results.length >= events.length && reactor->receive.length >= 2 * SMALL_FRAME_BYTES &&
              reactor->frame_capacity > 0 && reactor->event_capacity >= 4096;
  if (!fits) addon_throw(env, "the shared memory is too small");
  return fits && napi_create_reference(env, shared, 1, &reactor->shared) == napi_ok;
}

static void set_file_limit(struct reactor *reactor) {
  struct rlimit limit;
  bool known = getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < INT32_MAX;
  reactor->max_open_files = known ? (int)limit.rlim_cur : INT32_MAX;
  int reserved = reactor->max_open_files / 8;
  reactor->max_socket_fd = reactor->max_open_files - 1 -
                           (reserved < MIN_RESERVED_FDS   ? MIN_RESERVED_FDS
                            : reserved > MAX_RESERVED_FDS ? MAX_RESERVED_FDS
                                                          : reserved);
}

// networkOpen(callback, shared, background) -> handle
static napi_value network_open(napi_env env, napi_callback_info info) {
  napi_value arguments[3], handle;
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  struct reactor *reactor = calloc(1, sizeof *reactor);
  if (!reactor || !attach(reactor, env, arguments[1])) {
    addon_throw(env, "failed to allocate the reactor");
    free(reactor);
    return nullptr;
  }
  struct link *lists[] = {&reactor->ready,     &reactor->large_requests, &reactor->bulk,
                          &reactor->deadlines, &reactor->closed,         &reactor->touched};
  for (size_t i = 0; i < COUNT_OF(lists); i++) link_init(lists[i]);
  for (uint32_t i = 0; i < MAX_LISTENERS; i++) reactor->listeners[i].fd = -1;
  reactor->tick_ms = TICK_MAX_MS;
  set_file_limit(reactor);
  reactor->send_left = SEND_ITERATION_BYTES;
  reactor->send_ms_per_byte = SEND_INITIAL_MS_PER_BYTE;
  int error = hub_open(&reactor->hub, env, arguments[0], &reactor_events);
  if (error < 0) {
    napi_delete_reference(env, reactor->shared);
    free(reactor);
    addon_throw(env, strerror(-error));
    return nullptr;
  }
  reactor->hub.background = addon_integer(env, arguments[2]) != 0;
  completions_open(&reactor->handshakes.reports, &reactor->hub);
  completions_open(&reactor->prefetched, &reactor->hub);
  TRY(napi_create_external(env, reactor, finalize, nullptr, &handle));
  return handle;
}

// networkAddBudget(handle, cell) -> index of the budget. JS keeps the cell alive in SHARED_BUDGETS.
static napi_value network_add_budget(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  struct bytes cell = addon_bytes(env, arguments[1]);
  if (cell.length < BUDGET_FIELDS * sizeof(double)) addon_throw(env, "the budget cell is too small");
  if (addon_exception_pending(env)) return nullptr;
  struct budget **budgets = realloc(reactor->budgets, ((size_t)reactor->budget_count + 1) * sizeof *budgets);
  if (budgets) reactor->budgets = budgets;
  struct budget *budget = budgets ? calloc(1, sizeof *budget) : nullptr;
  if (!budget) {
    addon_throw(env, "out of memory for a receive budget");
    return nullptr;
  }
  budget->cell = (double *)(void *)cell.data;
  link_init(&budget->waiting);
  budgets[reactor->budget_count] = budget;
  return addon_make_number(env, reactor->budget_count++);
}

// networkResume(handle)
static napi_value network_resume(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  budgets_resume(reactor);
  reactor_rearm(reactor);
  return nullptr;
}

// Parses the arguments maxFrameBytes, sendBufferBytes, receiveBufferBytes and budget.
static bool read_limits(napi_env env, struct reactor *reactor, const napi_value *values,
                        struct limits *limits) {
  limits->max_frame_bytes = (uint32_t)addon_integer(env, values[0]);
  limits->send_buffer_bytes = (int)addon_integer(env, values[1]);
  limits->receive_buffer_bytes = (int)addon_integer(env, values[2]);
  int64_t budget = addon_integer(env, values[3]);
  if (budget < 0 || budget >= reactor->budget_count || limits->max_frame_bytes > INT32_MAX)
    addon_throw(env, "a limit is out of range");
  if (addon_exception_pending(env)) return false;
  limits->budget = reactor->budgets[budget];
  return true;
}

struct endpoint {
  char host[256];
  uint16_t port;
};

// Parses the arguments host and port. They may come from a peer, so a malformed value does not throw.
static bool read_endpoint(napi_env env, const napi_value *values, struct endpoint *endpoint) {
  int64_t port = addon_integer(env, values[1]);
  endpoint->port = (uint16_t)port;
  return endpoint->port == port && addon_try_string(env, values[0], endpoint->host, sizeof endpoint->host);
}

// networkListen(handle, host, port, backlog, ...limits) -> index * 65536 + port, or -errno
static napi_value network_listen(napi_env env, napi_callback_info info) {
  napi_value arguments[8];
  struct endpoint endpoint;
  struct limits limits;
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  int backlog = (int)addon_integer(env, arguments[3]);
  if (!read_limits(env, reactor, arguments + 4, &limits)) return nullptr;
  if (!read_endpoint(env, arguments + 1, &endpoint)) return addon_make_number(env, -EINVAL);
  uint16_t bound = 0;
  int index = listener_open(reactor, endpoint.host, endpoint.port, backlog, &limits, &bound);
  return addon_make_number(env, index < 0 ? index : (double)index * 65536 + bound);
}

// networkUnlisten(handle, index)
static napi_value network_unlisten(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  int64_t index = addon_integer(env, arguments[1]);
  if (reactor && index >= 0 && index < MAX_LISTENERS) listener_close(reactor, &reactor->listeners[index]);
  return nullptr;
}

// networkAccept(handle, index, accepting)
static napi_value network_accept(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  int64_t index = addon_integer(env, arguments[1]), accepting = addon_integer(env, arguments[2]);
  if (reactor && index >= 0 && index < MAX_LISTENERS)
    listener_set_accepting(reactor, &reactor->listeners[index], accepting != 0);
  return nullptr;
}

// networkIdle(handle, slot, generation) -> ms since bytes were last received or sent
static napi_value network_idle(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  const struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  if (!connection) return addon_make_number(env, 0);
  double last_active_ms = connection_last_active_ms(reactor, connection);
  return addon_make_number(env, hub_now_ms() - last_active_ms);
}

// networkConnect(handle, host, port, ...limits) -> 0 with slot and generation in the results, or -errno
static napi_value network_connect(napi_env env, napi_callback_info info) {
  napi_value arguments[7];
  struct endpoint endpoint;
  struct limits limits;
  struct connection *connection;
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor || !read_limits(env, reactor, arguments + 3, &limits)) return nullptr;
  if (!read_endpoint(env, arguments + 1, &endpoint)) return addon_make_number(env, -EINVAL);
  int error = connection_connect(reactor, endpoint.host, endpoint.port, &limits, &connection);
  if (error == 0) {
    reactor->results[0] = connection->slot;
    reactor->results[1] = connection->generation;
  }
  return addon_make_number(env, error);
}

// networkLimit(handle, slot, generation, maxFrameBytes, budget)
static napi_value network_limit(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  if (!addon_arguments(env, info, arguments, COUNT_OF(arguments))) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  int64_t max_frame_bytes = addon_integer(env, arguments[3]), budget = addon_integer(env, arguments[4]);
  if (max_frame_bytes < 0 || max_frame_bytes > INT32_MAX || budget < 0 || budget >= reactor->budget_count)
    addon_throw(env, "a limit is out of range");
  if (!connection || addon_exception_pending(env)) return nullptr;
  connection_set_limits(reactor, connection, (uint32_t)max_frame_bytes, reactor->budgets[budget]);
  reactor_rearm(reactor);
  return nullptr;
}

// networkPeer(handle, slot, generation) -> "host port"; the host is "" if it is unknown
static napi_value network_peer(napi_env env, napi_callback_info info) {
  napi_value arguments[3], result;
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  const struct connection *connection =
      connection_at(reactor, addon_number(env, arguments[1]), addon_number(env, arguments[2]));
  struct sockaddr_storage address = {0};
  socklen_t length = sizeof address;
  char host[INET6_ADDRSTRLEN] = "", text[INET6_ADDRSTRLEN + 8];
  uint16_t port = 0;
  if (connection && getpeername(connection->transport.fd, (struct sockaddr *)&address, &length) == 0) {
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)&address;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&address;
    bool is_v6 = address.ss_family == AF_INET6, mapped = is_v6 && IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr);
    port = ntohs(is_v6 ? v6->sin6_port : v4->sin_port);
    // Report an IPv4 client of a dual-stack listener by its IPv4 address, which is the last four bytes.
    if (mapped) inet_ntop(AF_INET, v6->sin6_addr.s6_addr + 12, host, sizeof host);
    else
      inet_ntop(address.ss_family, is_v6 ? (const void *)&v6->sin6_addr : (const void *)&v4->sin_addr, host,
                sizeof host);
  }
  int size = snprintf(text, sizeof text, "%s %u", host, port);
  TRY(napi_create_string_latin1(env, text, (size_t)size, &result));
  return result;
}

// networkFlush(handle, count, arenaUsed) -> number of results
static napi_value network_flush(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  if (!addon_arguments(env, info, arguments, 3)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  uint32_t count = (uint32_t)addon_number(env, arguments[1]),
           arena_used = (uint32_t)addon_number(env, arguments[2]);
  if (!reactor) return nullptr;
  if (count > reactor->operation_capacity || arena_used > reactor->arena.length ||
      !reactor_flush(reactor, count, arena_used)) {
    addon_throw(env, "invalid operation table");
    return nullptr;
  }
  return addon_make_number(env, reactor->result_count);
}

// networkAdopt(handle, buffer) -> the pool index at which JS must store the buffer, or -1 if not adopted
static napi_value network_adopt(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  struct bytes bytes = addon_bytes(env, arguments[1]);
  if (!reactor || !bytes.data) return nullptr;
  return addon_make_number(env, pool_adopt(reactor, bytes.data, bytes.length));
}

// networkSetThreads(handle, count)
static napi_value network_set_threads(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  handoffs_set_threads(reactor, (uint32_t)addon_integer(env, arguments[1]));
  reactor_rearm(reactor);
  return nullptr;
}

// networkThreadBytes(handle, sent) -> the bytes that network threads have sent (1) or received (0)
static napi_value network_thread_bytes(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  const struct reactor *reactor = reactor_of(env, arguments[0]);
  if (!reactor) return nullptr;
  const struct handoffs *handoffs = &reactor->handoffs;
  bool sent = addon_integer(env, arguments[1]) != 0;
  return addon_make_number(env, (double)(sent ? handoffs->sent_bytes : handoffs->received_bytes));
}

// networkClose(handle)
static napi_value network_close(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  struct reactor *reactor = reactor_of(env, arguments[0]);
  if (reactor) reactor_shutdown(reactor);
  return nullptr;
}

bool network_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"networkOpen", network_open},
      {"networkListen", network_listen},
      {"networkUnlisten", network_unlisten},
      {"networkConnect", network_connect},
      {"networkPeer", network_peer},
      {"networkFlush", network_flush},
      {"networkAdopt", network_adopt},
      {"networkClose", network_close},
      {"networkAccept", network_accept},
      {"networkIdle", network_idle},
      {"networkLimit", network_limit},
      {"networkAddBudget", network_add_budget},
      {"networkResume", network_resume},
      {"networkSetThreads", network_set_threads},
      {"networkThreadBytes", network_thread_bytes},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
