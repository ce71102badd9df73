// Preloaded into a broker with `--expose-gc --import`. On SIGUSR2, prints the size of the live objects. If
// ODRADEK_BENCH_SNAPSHOTS names a directory, it also writes a heap snapshot there.
import { getHeapSpaceStatistics, writeHeapSnapshot } from 'node:v8';

/** These hold compiled code, whose size depends on how long the broker has run. */
const CODE_SPACES = /code|trusted/;

process.on('SIGUSR2', () => {
  // The second collection frees what the weak callbacks of the first have released.
  globalThis.gc();
  globalThis.gc();
  const heapBytes = getHeapSpaceStatistics()
    .filter((space) => !CODE_SPACES.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  const directory = process.env.ODRADEK_BENCH_SNAPSHOTS;
  if (directory !== undefined) writeHeapSnapshot(`${directory}/${Date.now()}-${process.pid}.heapsnapshot`);
  console.log(`heap ${heapBytes} ${performance.now()}`);
});
