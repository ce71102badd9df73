import { useEffect, useMemo, useState } from 'preact/hooks';

/** A stream can deliver thousands of events per second, so they are rendered in batches. */
const RENDER_INTERVAL_MS = 100;

interface Feed {
  start(): void;
  stop(): void;
}

/** Runs a feed while the component is mounted, and renders after the feed has called `onChange`. */
export function useFeed<T extends Feed>(create: (onChange: () => void) => T): T {
  const [, setRevision] = useState(0);
  const feed = useMemo(() => {
    let isScheduled = false;
    return create(() => {
      if (isScheduled) return;
      isScheduled = true;
      setTimeout(() => {
        isScheduled = false;
        setRevision((revision) => revision + 1);
      }, RENDER_INTERVAL_MS);
    });
  }, []);
  useEffect(() => {
    feed.start();
    return () => feed.stop();
  }, []);
  return feed;
}
