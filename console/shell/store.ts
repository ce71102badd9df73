import { useLayoutEffect, useState } from 'preact/hooks';

/** A value outside the component tree that components can subscribe to with `useStore`. */
export class Store<T> {
  #value: T;
  readonly #listeners = new Set<() => void>();

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    this.#value = value;
    for (const listener of this.#listeners) listener();
  }

  /** Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, setRendered] = useState(() => store.value);
  useLayoutEffect(() => {
    // The value may have changed between the render and this effect.
    setRendered(() => store.value);
    return store.subscribe(() => setRendered(() => store.value));
  }, [store]);
  return store.value;
}
