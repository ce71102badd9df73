/** V8 prints an error for a flag that it does not know, so later versions keep their defaults. */
const LAST_KNOWN_V8_MAJOR = 14;

const FLAGS = [
  // A minor GC has little to copy here and takes under a millisecond. A parallel one waits for its helper
  // threads to be scheduled, which takes several milliseconds when the cores are busy.
  '--no-parallel-scavenge',
  // With the default of 3,000, the request path takes a minute to be optimized at 300 requests per second,
  // and uses a third more CPU time until then. With this value it takes about 10 seconds.
  '--invocation-count-for-turbofan=300',
];

/** A small buffer pins its whole slab, and the memory budget does not count that. The default is 64 KiB. */
const BUFFER_POOL_BYTES = 8 * 1024;

/**
 * Works around a bug in Node 26's V8, which aborts the process if a garbage collection deoptimizes the caller
 * of a fast API call such as `Buffer.copy`. Code that is already optimized keeps its fast calls, so every
 * process must call this before it does any work. A code cache must be both saved and loaded after the call.
 */
export function disableFastApiCalls(): void {
  setFlags(['--no-turbo-fast-api-calls']);
}

/**
 * Tunes V8 for a server. The flags affect the whole process, so an embedded broker must not call this. V8
 * rejects a code cache that was saved with other flags, so call it only after `saveCodeCache` completes.
 */
export function tuneV8(): void {
  Buffer.poolSize = BUFFER_POOL_BYTES;
  setFlags(FLAGS);
}

function setFlags(flags: readonly string[]): void {
  // Bun reports a V8 version although it has another engine.
  if ('bun' in process.versions || Number.parseInt(process.versions.v8, 10) > LAST_KNOWN_V8_MAJOR) return;
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  for (const flag of flags) setFlagsFromString(flag);
}
