/** Lets the user override the API's refusal of an unsafe change. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from './data/api.ts';
import { Checkbox } from './form.tsx';

export interface Force {
  /** Null until the change is known to be unsafe. */
  readonly checkbox: VNode | null;
  /** Calls `request` with the query string for its path. */
  readonly send: <T>(request: (query: string) => Promise<T>) => Promise<T>;
}

/** @param key identifies the change, so that editing it clears the checkbox */
export function useForce(key: string, isUnsafe = false): Force {
  const [refusedKey, setRefusedKey] = useState<string | null>(null);
  const [forcedKey, setForcedKey] = useState<string | null>(null);
  const isForced = forcedKey === key;
  const onChange = (isChecked: boolean): void => setForcedKey(isChecked ? key : null);
  return {
    checkbox:
      isUnsafe || isForced || refusedKey === key ? (
        <Checkbox label="Force this change" checked={isForced} onChange={onChange} />
      ) : null,
    send: (request) =>
      request(isForced ? '?force=true' : '').catch((error: unknown) => {
        if (error instanceof ApiError && error.code === 'UNSAFE_CHANGE') setRefusedKey(key);
        throw error;
      }),
  };
}
