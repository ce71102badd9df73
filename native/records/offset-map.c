// Linear probing on 128-bit SipHash-2-4. See offset-map.h and src/log/cleaner/key-hash.ts.
#include "offset-map.h"

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "SipHash words are loaded in host byte order");

static inline uint64_t rotate(uint64_t word, int bits) { return word << bits | word >> (64 - bits); }

static inline void sip_round(uint64_t v[4]) {
  v[0] += v[1];
  v[1] = rotate(v[1], 13) ^ v[0];
  v[0] = rotate(v[0], 32);
  v[2] += v[3];
  v[3] = rotate(v[3], 16) ^ v[2];
  v[0] += v[3];
  v[3] = rotate(v[3], 21) ^ v[0];
  v[2] += v[1];
  v[1] = rotate(v[1], 17) ^ v[2];
  v[2] = rotate(v[2], 32);
}

static inline void absorb(uint64_t v[4], uint64_t word) {
  v[3] ^= word;
  sip_round(v);
  sip_round(v);
  v[0] ^= word;
}

static inline uint64_t finalize(uint64_t v[4]) {
  for (int i = 0; i < 4; i++) sip_round(v);
  return v[0] ^ v[1] ^ v[2] ^ v[3];
}

struct hashed_key offset_map_hash(const struct offset_map *map, const uint8_t *key, size_t length) {
  uint64_t v[4] = {map->secret[0] ^ 0x736f6d6570736575, map->secret[1] ^ 0x646f72616e646f6d ^ 0xee,
                   map->secret[0] ^ 0x6c7967656e657261, map->secret[1] ^ 0x7465646279746573};
  uint64_t word;
  size_t position = 0;
  for (; length - position >= sizeof word; position += sizeof word) {
    memcpy(&word, key + position, sizeof word);
    absorb(v, word);
  }
  word = (uint64_t)length << 56;
  for (int shift = 0; position < length; shift += 8) word |= (uint64_t)key[position++] << shift;
  absorb(v, word);
  struct hashed_key hashed;
  v[2] ^= 0xee;
  hashed.hash[0] = finalize(v);
  v[1] ^= 0xdd;
  hashed.hash[1] = finalize(v);
  hashed.first_slot = (uint32_t)hashed.hash[0] % map->slot_count;
  // A slot may span two cache lines.
  __builtin_prefetch(map->slots + hashed.first_slot);
  __builtin_prefetch(map->slots + hashed.first_slot + 1);
  return hashed;
}

// Returns the key's slot, or the empty slot where it belongs.
static struct offset_slot *find(const struct offset_map *map, const struct hashed_key *key) {
  for (uint32_t index = key->first_slot;; index = index + 1 == map->slot_count ? 0 : index + 1) {
    struct offset_slot *slot = &map->slots[index];
    if (slot->next_offset == 0 || memcmp(slot->hash, key->hash, sizeof key->hash) == 0) return slot;
  }
}

bool offset_map_put(struct offset_map *map, const struct hashed_key *key, int64_t offset) {
  struct offset_slot *slot = find(map, key);
  if (slot->next_offset == 0) {
    if (map->size >= map->capacity) return false;
    map->size++;
    memcpy(slot->hash, key->hash, sizeof key->hash);
  }
  slot->next_offset = (double)(offset + 1);
  return true;
}

int64_t offset_map_get(const struct offset_map *map, const struct hashed_key *key) {
  return (int64_t)find(map, key)->next_offset - 1;
}
