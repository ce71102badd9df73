// See connection.h.
#include "connection.h"

#include <sys/epoll.h>

struct connection *connection_at(struct reactor *reactor, double slot, double generation) {
  if (!(slot >= 0 && slot < reactor->slot_count)) return nullptr;
  struct connection *connection = reactor->slots[(uint32_t)slot];
  if (!connection || connection->generation != generation || connection->state == CONNECTION_CLOSED)
    return nullptr;
  return connection;
}

// Allocates a connection slot. Returns false if out of memory.
static bool slot_allocate(struct reactor *reactor, uint32_t *slot) {
  if (reactor->free_count > 0) {
    *slot = reactor->free_slots[--reactor->free_count];
    return true;
  }
  if (reactor->slot_count == reactor->slot_capacity) {
    uint32_t capacity = reactor->slot_capacity ? reactor->slot_capacity * 2 : 64;
    void *slots = realloc(reactor->slots, capacity * sizeof *reactor->slots);
    if (slots) reactor->slots = slots;
    void *generations = realloc(reactor->generations, capacity * sizeof *reactor->generations);
    if (generations) reactor->generations = generations;
    void *free_slots = realloc(reactor->free_slots, capacity * sizeof *reactor->free_slots);
    if (free_slots) reactor->free_slots = free_slots;
    if (!slots || !generations || !free_slots) return false;
    reactor->slot_capacity = capacity;
  }
  *slot = reactor->slot_count++;
  reactor->generations[*slot] = 0;
  reactor->slots[*slot] = nullptr;
  return true;
}

static uint64_t epoll_data(const struct connection *connection) {
  return (uint64_t)(connection->generation & GENERATION_MASK) << 32 | connection->slot;
}

static uint32_t events_to_watch(const struct connection *connection) {
  if (connection->handed_off == DIRECTION_SEND) return EPOLLIN | EPOLLRDHUP | EPOLLET;
  if (connection->handed_off == 0) return EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  // Changing the events reports a writable socket again, which would cost an iteration.
  return (connection->writable ? 0 : EPOLLOUT) | EPOLLRDHUP | EPOLLET;
}

void connection_watch(struct reactor *reactor, struct connection *connection) {
  uint32_t events = events_to_watch(connection);
  if (events == connection->watched) return;
  connection->watched = events;
  hub_watch(&reactor->hub, EPOLL_CTL_MOD, connection->transport.fd, events, epoll_data(connection));
}

struct connection *connection_new(struct reactor *reactor, int fd, const struct limits *limits,
                                  int32_t listener) {
  struct connection *connection = calloc(1, sizeof *connection);
  uint32_t slot;
  if (!connection || !slot_allocate(reactor, &slot)) {
    free(connection);
    return nullptr;
  }
  struct link *links[] = {&connection->ready, &connection->waiting, &connection->deadline,
                          &connection->closed, &connection->touched};
  for (size_t i = 0; i < COUNT_OF(links); i++) link_init(links[i]);
  connection->transport = transport_of(fd);
  connection->slot = slot;
  // Masked to fit in a V8 small integer and, together with the slot, in the epoll data.
  connection->generation = reactor->generations[slot] = (reactor->generations[slot] + 1) & GENERATION_MASK;
  connection->listener = listener;
  connection->limits = *limits;
  connection->assembly.large = -1;
  connection->readahead.fd = -1;
  connection->last_active_ms = reactor->now_ms;
  connection->state = listener >= 0 ? CONNECTION_OPEN : CONNECTION_CONNECTING;
  connection->writable = listener >= 0;
  connection->watched = events_to_watch(connection);
  if (hub_watch(&reactor->hub, EPOLL_CTL_ADD, fd, connection->watched, epoll_data(connection)) < 0) {
    reactor->free_slots[reactor->free_count++] = slot;
    free(connection);
    return nullptr;
  }
  reactor->slots[slot] = connection;
  hub_ref(&reactor->hub);
  return connection;
}

void connection_free(struct reactor *reactor, struct connection *connection) {
  reactor->slots[connection->slot] = nullptr;
  reactor->free_slots[reactor->free_count++] = connection->slot;
  free(connection);
  hub_unref(&reactor->hub);
}
