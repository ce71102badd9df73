// See assembly.h.
#include "assembly.h"

#include "budget.h"
#include "frame-pool.h"

enum { ASSEMBLY_MIN_BYTES = 512 };

void assembly_release(struct reactor *reactor, struct connection *connection) {
  struct assembly *assembly = &connection->assembly;
  uint32_t charged_bytes = assembly->capacity;
  if (assembly->large >= 0) pool_release(reactor, (uint32_t)assembly->large);
  else free(assembly->data);
  *assembly = (struct assembly){.large = -1};
  budget_release(reactor, connection, charged_bytes);
}

// Picks the buffer size for a frame that needs room for `min_bytes`; see assembly.h for the policy.
// `admitted` means that the frame already has data, so the budget was checked before this read.
static uint32_t assembly_capacity(const struct budget *budget, uint32_t size, uint32_t min_bytes,
                                  bool admitted) {
  uint64_t capacity = (uint64_t)min_bytes * 2;
  bool use_headroom = budget->cell[BUDGET_USED_BYTES] < budget->cell[BUDGET_MAX_BYTES] / 4 ||
                      (admitted && budget->cell[BUDGET_USED_BYTES] >= budget->cell[BUDGET_MAX_BYTES] / 2);
  if (use_headroom && min_bytes >= FRAME_HEADROOM_THRESHOLD_BYTES && min_bytes < FRAME_HEADROOM_BYTES)
    capacity = (uint64_t)min_bytes + FRAME_HEADROOM_BYTES;
  if (capacity < ASSEMBLY_MIN_BYTES) capacity = ASSEMBLY_MIN_BYTES;
  return capacity < size ? (uint32_t)capacity : size;
}

bool assembly_reserve(struct reactor *reactor, struct connection *connection, uint32_t incoming) {
  struct assembly *assembly = &connection->assembly;
  uint32_t remaining = assembly->size - assembly->received;
  uint32_t min_bytes = assembly->received + (incoming < remaining ? incoming : remaining);
  if (min_bytes <= assembly->capacity) return true;
  uint32_t capacity =
      assembly_capacity(connection->limits.budget, assembly->size, min_bytes, assembly->received > 0);
  if (capacity <= SMALL_FRAME_BYTES) {
    uint8_t *data = realloc(assembly->data, capacity);
    if (!data) return false;
    assembly->data = data;
  } else {
    int32_t index = pool_acquire(reactor, capacity);
    if (index < 0) return false;
    uint8_t *data = reactor->pool[index].data;
    if (assembly->received > 0) memcpy(data, assembly->data, assembly->received);
    if (assembly->large >= 0) pool_release(reactor, (uint32_t)assembly->large);
    else free(assembly->data);
    assembly->data = data;
    assembly->large = index;
  }
  budget_charge(reactor, connection, capacity - assembly->capacity);
  assembly->capacity = capacity;
  return true;
}

void backlog_free(struct reactor *reactor, struct connection *connection) {
  uint32_t charged_bytes = connection->backlog_end;
  free(connection->backlog);
  connection->backlog = nullptr;
  connection->backlog_start = connection->backlog_end = 0;
  budget_release(reactor, connection, charged_bytes);
}

void connection_drop_received(struct reactor *reactor, struct connection *connection) {
  if (connection->backlog) backlog_free(reactor, connection);
  assembly_release(reactor, connection);
  link_remove(&connection->waiting);
  budget_update(reactor, connection);
}
