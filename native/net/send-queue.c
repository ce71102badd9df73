// See send-queue.h.
#include "send-queue.h"

struct part *part_new(struct reactor *reactor) {
  struct part *part = reactor->spare_parts;
  if (part) reactor->spare_parts = part->next;
  else part = malloc(sizeof *part);
  if (part) *part = (struct part){.fd = -1};
  return part;
}

void part_free(struct reactor *reactor, struct part *part) {
  free(part->block);
  if (part->reference) napi_delete_reference(reactor->hub.env, part->reference);
  part->next = reactor->spare_parts;
  reactor->spare_parts = part;
}

void parts_free_spares(struct reactor *reactor) {
  while (reactor->spare_parts) {
    struct part *part = reactor->spare_parts;
    reactor->spare_parts = part->next;
    free(part);
  }
}

void part_append(struct connection *connection, struct part *part) {
  if (connection->first) connection->last->next = part;
  else connection->first = part;
  connection->last = part;
  if (!connection->borrowed) connection->borrowed = part;
  connection->unsent += part->length;
}

// Removes and frees the part at the head of the send queue.
static void queue_pop(struct reactor *reactor, struct connection *connection) {
  struct part *part = connection->first;
  if (part->holds_lease) {
    connection->queued_leases--;
    connection->ranges_done++;
  }
  if (connection->borrowed == part) connection->borrowed = part->next;
  connection->first = part->next;
  part_free(reactor, part);
}

void connection_drop_unsent(struct reactor *reactor, struct connection *connection) {
  while (connection->first) queue_pop(reactor, connection);
  connection->unsent = 0;
}

napi_value part_buffer(struct reactor *reactor, uint32_t index) {
  napi_env env = reactor->hub.env;
  napi_value shared, buffers, buffer;
  if (napi_get_reference_value(env, reactor->shared, &shared) != napi_ok ||
      napi_get_element(env, shared, SHARED_PARTS, &buffers) != napi_ok ||
      napi_get_element(env, buffers, index, &buffer) != napi_ok)
    return nullptr;
  return buffer;
}

bool retain_borrowed(struct reactor *reactor, struct connection *connection) {
  for (struct part *part; (part = connection->borrowed); connection->borrowed = part->next) {
    if (part->kind == PART_ARENA) {
      part->block = malloc(part->length);
      if (!part->block) return false;
      part->data = memcpy(part->block, part->data, part->length);
    } else if (part->kind == PART_BUFFER) {
      napi_value buffer = part_buffer(reactor, part->index);
      if (!buffer || napi_create_reference(reactor->hub.env, buffer, 1, &part->reference) != napi_ok)
        return false;
    }
  }
  return true;
}

void queue_advance(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  connection->unsent -= bytes;
  if (reactor->now_ms > connection->last_active_ms) connection->last_active_ms = reactor->now_ms;
  while (connection->first) {
    struct part *part = connection->first;
    uint64_t step = bytes < part->length ? bytes : part->length;
    part->length -= step;
    if (part->kind == PART_RANGE) part->position += (int64_t)step;
    else part->data += step;
    bytes -= step;
    if (part->length > 0) return;
    queue_pop(reactor, connection);
    if (bytes == 0) return;
  }
}

ssize_t parts_send_bytes(struct transport *transport, const struct part *part, uint64_t offset,
                         uint64_t max_bytes) {
  struct iovec vectors[MAX_GATHER_PARTS];
  int count = 0;
  for (; part->kind != PART_RANGE && count < MAX_GATHER_PARTS; part = part->next, offset = 0) {
    uint64_t length = min_of(part->length - offset, max_bytes);
    vectors[count++] = (struct iovec){(void *)(uintptr_t)(part->data + offset), (size_t)length};
    max_bytes -= length;
    if (max_bytes == 0) break;
  }
  return transport_send(transport, vectors, count, max_bytes > 0);
}
