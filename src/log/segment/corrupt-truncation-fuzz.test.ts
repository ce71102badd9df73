// Truncates a follower's log around a corrupt header, and compares what it serves with the leader's batches.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { rounds, SEED } from '../../../test/harness/rounds.ts';
import { Random } from '../../base/random.ts';
import { BatchField, BatchView } from '../../records/batch.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import { hasValidCrc } from '../repair/valid-batches.ts';
import { ScriptedFollower, type Step } from '../testing/scripted-follower.ts';
import { MARK_SPAN_BYTES } from './gap-digests.ts';

expectErrors(
  'index.rebuild_failed',
  'log.records_missing_in_segment',
  'log.records_missing_between_segments',
  'log.records_missing_at_end',
  'log.transactional_batch_corrupt',
);

const PRODUCER_IDS = [1, 2];

const viewOf = (batch: Buffer) => new BatchView().moveTo(batch, 0);

class History {
  readonly follower: ScriptedFollower;
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #gapChance: number;
  readonly #valueSizes: readonly number[];
  /** Among gaps, a moved batch may be indistinguishable from its neighbors. */
  #disputedOffsets: number[] = [];

  constructor(seed: number) {
    this.#random = new Random(SEED, seed);
    this.follower = new ScriptedFollower(this.#random.uint32());
    this.#gapChance = this.#random.pick([0, 0.3]);
    // The larger values cross index entries and digest marks.
    this.#valueSizes = [20, 20, this.#random.chance(0.02) ? MARK_SPAN_BYTES / 4 : 3000];
  }

  play(): void {
    const random = this.#random;
    for (let i = random.between(4, 12); i > 0; i--) this.#append();
    this.#corrupt();
    this.#truncate();
    for (let i = random.below(8); i > 0; i--) {
      this.#checkReads();
      const choice = random.below(10);
      if (choice < 6) this.#append();
      else if (choice < 9) this.#truncate();
      else this.#restart();
    }
    this.#checkReads();
    this.steps.push('repair');
    this.follower.repair().assertIntact();
    assert.ok(this.#checkReads(), 'a fetch fails after the repair');
  }

  #append(): void {
    const { follower } = this;
    const { harness } = follower;
    const random = this.#random;
    const offset = harness.log().logEndOffset + (random.chance(this.#gapChance) ? random.between(1, 6) : 0);
    const producerId = random.pick(PRODUCER_IDS);
    const kind = random.pick(['plain', 'data', 'data', 'ABORT', 'COMMIT'] as const);
    const records = harness.records(random.between(1, 5), random.pick(this.#valueSizes));
    const producer = { producerId, producerEpoch: 0, baseSequence: offset, transactional: true };
    const batch =
      kind === 'ABORT' || kind === 'COMMIT'
        ? follower.marker(kind, producerId)
        : harness.batch(records, kind === 'data' ? producer : {});
    follower.replicate(offset, batch);
    this.steps.push(`${kind}(${producerId}) ${offset}-${viewOf(batch).endOffset - 1}`);
    if (random.chance(0.7)) harness.log().highWatermark = harness.log().logEndOffset;
    if (random.chance(0.1)) this.#run('roll');
  }

  #corrupt(): void {
    const random = this.#random;
    const offsets = [...this.follower.batches.keys()];
    const offset = random.pick(offsets);
    const [position, value] = random.pick([
      [BatchField.baseOffset + 7, Math.max(offset + random.between(-6, 8), 0)],
      [BatchField.baseOffset + 6, 1],
      [BatchField.batchLength + random.between(1, 3), random.below(256)],
      [BatchField.lastOffsetDelta + 3, random.below(12)],
    ] as const);
    this.steps.push(`byte ${position} of ${offset} = ${value}`);
    this.follower.corrupt(offset, position, value);
    if (this.#gapChance > 0 && position < BatchField.batchLength)
      this.#disputedOffsets = offsets.filter(
        (_, i) => offsets[i - 1] === offset || offsets[i + 1] === offset,
      );
  }

  /** Replicas agree on batch boundaries, so a leader never asks for a truncation within a batch. */
  #truncate(): void {
    const views = [...this.follower.batches.values()].map(viewOf).slice(-4);
    if (views.length === 0) return;
    const { baseOffset, endOffset } = this.#random.pick(views);
    const offset = this.#random.pick([baseOffset, endOffset]);
    const kept = this.follower.storedOffsets().filter((stored) => stored < offset);
    this.#run(`truncate ${offset}`);
    const stored = this.follower.storedOffsets();
    const removed = kept.filter((each) => !stored.includes(each) && !this.#disputedOffsets.includes(each));
    assert.deepEqual(removed, [], 'the truncation removed intact batches');
  }

  #restart(): void {
    this.#run(this.#random.pick(['restart', 'process', 'power'] as const));
    this.follower.catchUp();
  }

  #run(step: Step): void {
    this.steps.push(String(step));
    this.follower.run(step);
  }

  /** Fetches at each batch, and within it or the gap before it. Returns whether every fetch succeeded. */
  #checkReads(): boolean {
    let isComplete = true;
    let previousEndOffset = 0;
    for (const [baseOffset, batch] of this.follower.batches) {
      const { endOffset } = viewOf(batch);
      for (const offset of new Set([baseOffset, this.#random.between(previousEndOffset, endOffset - 1)]))
        if (!this.#checkRead(offset, batch)) isComplete = false;
      previousEndOffset = endOffset;
    }
    return isComplete;
  }

  /** A fetch may fail, but not return a wrong batch or outcome. */
  #checkRead(offset: number, expected: Buffer): boolean {
    const { harness } = this.follower;
    const fetched = this.follower.fetch(offset);
    // A consumer checks the CRC itself.
    if (fetched === null || !hasValidCrc(harness.compute, viewOf(fetched.batch), fetched.batch.length))
      return false;
    assert.ok(fetched.batch.equals(expected), `offset ${offset} has another batch`);
    if (fetched.aborted === null) return false;
    const { baseOffset, isTransactional, isControl, producerId } = viewOf(expected);
    if (!isTransactional || isControl || baseOffset >= harness.log().lastStableOffset) return true;
    const isAborted = fetched.aborted.some((t) => t.producerId === producerId && t.firstOffset <= baseOffset);
    assert.equal(isAborted ? 'ABORT' : 'COMMIT', this.#outcome(baseOffset), `offset ${offset}`);
    return true;
  }

  #outcome(offset: number): string | undefined {
    const views = [...this.follower.batches.values()].map(viewOf).filter((view) => view.baseOffset >= offset);
    const marker = views.find((view) => view.isControl && view.producerId === views[0]?.producerId);
    return marker && readTransactionMarker(marker)?.type;
  }
}

test('truncations around a corrupt header keep intact batches and expose no wrong batch or outcome', () => {
  for (let seed = 0; seed < rounds(450); seed++) {
    const history = new History(seed);
    try {
      history.play();
    } catch (cause) {
      throw new Error(`case ${seed}: ${history.steps.join(', ')}`, { cause });
    }
  }
});
