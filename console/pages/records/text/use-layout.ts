import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Layout } from './document.ts';

/** How long a layout runs before it lets the browser handle input and paint. */
const SLICE_MS = 12;

/** Runs a layout in slices. Returns undefined until it has finished. `start` must be memoized. */
export function useLayout<T>(start: () => Layout<T>): T | undefined {
  // The first slice runs during rendering, so that small text appears without a placeholder.
  const run = useMemo(() => {
    const layout = start();
    return { layout, step: runSlice(layout) };
  }, [start]);
  const [, setFinished] = useState<object>();
  useEffect(() => {
    if (run.step.done) return undefined;
    // Unlike timers, messages are not throttled.
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => {
      run.step = runSlice(run.layout);
      if (run.step.done) setFinished(run);
      else port2.postMessage(null);
    };
    port2.postMessage(null);
    return () => port1.close();
  }, [run]);
  return run.step.done ? run.step.value : undefined;
}

function runSlice<T>(layout: Layout<T>): IteratorResult<void, T> {
  const deadline = performance.now() + SLICE_MS;
  for (;;) {
    const step = layout.next();
    if (step.done || performance.now() >= deadline) return step;
  }
}
