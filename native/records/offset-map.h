// The log cleaner's offset map. src/log/cleaner/offset-map.ts owns the memory and uses it between jobs, so
// both must hash and probe identically.
#ifndef ODRADEK_OFFSET_MAP_H
#define ODRADEK_OFFSET_MAP_H

#include "../base/common.h"

struct offset_slot {
  uint64_t hash[2];
  double next_offset;  // the key's offset plus 1, or 0 in an empty slot
};

struct offset_map {
  struct offset_slot *slots;
  uint32_t slot_count;
  uint32_t size, capacity;  // `capacity` is less than `slot_count`, so every probe ends
  uint64_t secret[2];
  int64_t latest_offset;
};

struct hashed_key {
  uint64_t hash[2];
  uint32_t first_slot;
};

// Also prefetches the key's slot. Hash several keys before using them, so that their cache misses overlap.
struct hashed_key offset_map_hash(const struct offset_map *map, const uint8_t *key, size_t length);
// Returns false if the key is new and the map is full.
bool offset_map_put(struct offset_map *map, const struct hashed_key *key, int64_t offset);
// Returns -1 if the key is absent.
int64_t offset_map_get(const struct offset_map *map, const struct hashed_key *key);

#endif
