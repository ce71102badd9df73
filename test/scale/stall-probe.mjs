// Preloaded with `--import`. Prints the longest event loop stall of every second, and the size of the heap.
import { getHeapStatistics } from 'node:v8';

const TICK_MS = 10;
const REPORT_MS = 1000;

let tickedMs = performance.now();
let reportedMs = tickedMs;
let stallMs = 0;
setInterval(() => {
  const nowMs = performance.now();
  stallMs = Math.max(stallMs, nowMs - tickedMs - TICK_MS);
  tickedMs = nowMs;
  if (nowMs - reportedMs < REPORT_MS) return;
  console.log(`probe ${process.pid} ${Math.round(stallMs)} ${getHeapStatistics().used_heap_size}`);
  reportedMs = nowMs;
  stallMs = 0;
}, TICK_MS).unref();
