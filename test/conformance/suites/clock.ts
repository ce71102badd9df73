import assert from 'node:assert/strict';
import test from 'node:test';
import type { ConformanceEnv } from '../support/conformance-env.ts';

/** Conformance tests for `Clock` implementations. */
export function clockSuite(name: string, createEnv: () => ConformanceEnv): void {
  test(`${name} clock: a timer fires once, asynchronously, and not before its deadline`, async () => {
    const env = createEnv();
    const { clock } = env;
    const startMs = clock.monotonicMs();
    const ranMs: number[] = [];
    clock.schedule(startMs + 5.5, () => ranMs.push(clock.monotonicMs()));
    clock.schedule(startMs - 100, () => ranMs.push(clock.monotonicMs()));
    assert.deepEqual(ranMs, []);
    await env.waitUntil(() => ranMs.length === 2, 'both timers');
    assert.ok((ranMs.at(-1) ?? 0) >= startMs + 5.5);
    await env.advance(10);
    assert.equal(ranMs.length, 2);
  });

  test(`${name} clock: a canceled timer does not fire, and canceling a fired timer is a no-op`, async () => {
    const env = createEnv();
    const { clock } = env;
    const ran: string[] = [];
    const first = clock.schedule(clock.monotonicMs() + 1, () => ran.push('first'));
    const second = clock.schedule(clock.monotonicMs() + 2, () => ran.push('second'));
    clock.schedule(clock.monotonicMs() + 3, () => ran.push('third'));
    clock.cancel(second);
    await env.waitUntil(() => ran.includes('third'), 'the third timer');
    clock.cancel(first);
    assert.deepEqual(ran, ['first', 'third']);
  });

  test(`${name} clock: a deadline beyond the range of system timers does not fire immediately`, async () => {
    const env = createEnv();
    const { clock } = env;
    let ran = false;
    const handle = clock.schedule(clock.monotonicMs() + 2 ** 33, () => (ran = true));
    await env.advance(5);
    clock.cancel(handle);
    assert.equal(ran, false);
  });

  test(`${name} clock: deferred callbacks run in order in a later event loop iteration`, async () => {
    const env = createEnv();
    const { clock } = env;
    const ran: number[] = [];
    for (let i = 0; i < 5; i++) clock.defer(() => ran.push(i));
    assert.deepEqual(ran, []);
    await env.waitUntil(() => ran.length === 5, 'deferred calls');
    assert.deepEqual(ran, [0, 1, 2, 3, 4]);
  });

  test(`${name} clock: wall time is in integer milliseconds and monotonic time never decreases`, async () => {
    const env = createEnv();
    const { clock } = env;
    assert.ok(Number.isSafeInteger(clock.wallMs()));
    let lastMs = clock.monotonicMs();
    for (let i = 0; i < 20; i++) {
      await env.advance(0.2);
      assert.ok(clock.monotonicMs() >= lastMs);
      lastMs = clock.monotonicMs();
    }
  });
}
