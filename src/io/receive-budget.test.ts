import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { ManualClock } from '../../test/broker/helpers/manual-clock.ts';
import { BudgetGate, type BudgetUser } from './receive-budget.ts';

const FRAME_BYTES = 100;

/** A connection that reads ten bytes at a time while allowed, and consumes each complete frame. */
class Reader implements BudgetUser {
  wantsBytes = true;
  heldBytes = 0;
  frames = 0;
  reading = true;
  progressMs: number | null = null;
  isStalled = false;
  readonly #gate: BudgetGate;

  constructor(gate: BudgetGate) {
    this.#gate = gate;
  }

  read(): void {
    this.heldBytes += 10;
    if (this.heldBytes === FRAME_BYTES) {
      this.heldBytes = 0;
      this.frames++;
    }
    this.#gate.setHeldBytes(this, this.heldBytes);
    this.reading = this.wantsBytes && this.#gate.canRead(this);
  }

  mute(muted: boolean): void {
    this.wantsBytes = !muted;
    if (muted) this.#gate.withdraw(this);
    this.reading = this.wantsBytes && this.#gate.canRead(this);
  }

  onStalled(): void {
    this.isStalled = true;
    this.wantsBytes = false;
    this.#gate.setHeldBytes(this, 0);
    this.#gate.withdraw(this);
  }

  resumeReading(): void {
    this.reading = this.wantsBytes && this.#gate.canRead(this);
  }
}

test('memory stays bounded and some connection can always proceed, for any order of reads and mutes', async () => {
  const step = fc.record({
    index: fc.nat(5),
    kind: fc.constantFrom('read', 'read', 'read', 'mute', 'unmute'),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 300 }), (steps) => {
      const budget = { maxBytes: 150, usedBytes: 0 };
      const gate = new BudgetGate(budget, new ManualClock());
      const readers = Array.from({ length: 6 }, () => new Reader(gate));
      for (const { index, kind } of steps) {
        const reader = readers[index] as Reader;
        if (kind !== 'read') reader.mute(kind === 'mute');
        else if (reader.reading) reader.read();
        assert.equal(
          budget.usedBytes,
          readers.reduce((sum, other) => sum + other.heldBytes, 0),
        );
        assert.ok(budget.usedBytes <= budget.maxBytes + readers.length * FRAME_BYTES);
        const active = readers.filter((other) => other.wantsBytes);
        assert.ok(
          active.length === 0 || active.some((other) => other.reading),
          'all connections are blocked',
        );
      }
      for (const reader of readers) reader.mute(false);
      for (let round = 0; round < 200; round++) for (const other of readers) if (other.reading) other.read();
      for (const reader of readers) assert.ok(reader.frames > 0, 'every connection completes a frame');
    }),
  );
});

test('a stalled connection that holds memory is closed only while others are waiting for it', () => {
  const clock = new ManualClock();
  const gate = new BudgetGate({ maxBytes: 15, usedBytes: 0, stallMs: 1000 }, clock);
  const [stalled, exempt, waiting] = [new Reader(gate), new Reader(gate), new Reader(gate)];
  stalled.read();
  stalled.progressMs = clock.monotonicMs();
  clock.advance(5000);
  assert.equal(stalled.isStalled, false, 'no connection is waiting');
  stalled.progressMs = clock.monotonicMs();
  exempt.read();
  waiting.read();
  assert.deepEqual([exempt.reading, waiting.reading], [true, false]);
  clock.advance(900);
  assert.equal(stalled.isStalled, false, 'the stall timeout has not elapsed');
  clock.advance(400);
  assert.equal(stalled.isStalled, true);
});
