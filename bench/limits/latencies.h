// A bounded list of latency samples, in microseconds.
#ifndef ODRADEK_BENCH_LATENCIES_H
#define ODRADEK_BENCH_LATENCIES_H

#include <stdlib.h>

#define MAX_SAMPLES 16000000

struct latencies {
  size_t count, sorted_count;
  float samples[MAX_SAMPLES];
};

static inline void add_latency(struct latencies *latencies, double us) {
  if (latencies->count < MAX_SAMPLES) latencies->samples[latencies->count++] = (float)us;
}

static inline int ascending(const void *a, const void *b) {
  float x = *(const float *)a, y = *(const float *)b;
  return (x > y) - (x < y);
}

// Returns 0 if there are no samples.
static inline double quantile(struct latencies *latencies, double fraction) {
  size_t count = latencies->count, rank = (size_t)((double)count * fraction);
  if (latencies->sorted_count != count) qsort(latencies->samples, count, sizeof(float), ascending);
  latencies->sorted_count = count;
  return count == 0 ? 0 : latencies->samples[rank < count ? rank : count - 1];
}

#endif
