import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import type { Clock } from '../../../src/io/clock.ts';

/**
 * The environment of a conformance test. It hides whether the implementation under test runs in real or
 * virtual time.
 */
export interface ConformanceEnv {
  readonly clock: Clock;
  /** Waits until the condition holds, and fails the test on timeout. */
  waitUntil(condition: () => boolean, description: string): Promise<void>;
  /** Waits for `durationMs` of real or virtual time. */
  advance(durationMs: number): Promise<void>;
}

/**
 * Starts a callback-style operation and returns its result. Fails the test if the callback is called twice.
 */
export async function awaitCallback<T>(
  env: ConformanceEnv,
  start: (done: (value: T) => void) => void,
): Promise<T> {
  const values: T[] = [];
  start((value) => {
    values.push(value);
    assert.equal(values.length, 1, 'the callback is called once');
  });
  await env.waitUntil(() => values.length > 0, 'a callback');
  return values[0] as T;
}

/** Returns position-dependent bytes, so that any shifted or interleaved data is detected. */
export function pattern(lengthBytes: number, seed = 0): Buffer {
  // A cipher's key stream never repeats, and is much faster to generate than a loop in JavaScript.
  const key = Buffer.alloc(16);
  key.writeDoubleBE(seed);
  return createCipheriv('aes-128-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(lengthBytes));
}
