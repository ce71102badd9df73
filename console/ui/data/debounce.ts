import { useEffect, useState } from 'preact/hooks';

const DEBOUNCE_MS = 300;

/** Follows `value` once it has stopped changing, so that typing does not send a request per keystroke. */
export function useDebounced(value: string): string {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
