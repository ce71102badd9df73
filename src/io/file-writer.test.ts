import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { FileWriter, type WriteTarget } from './file-writer.ts';

/** An in-memory file whose operations complete under the test's control. */
class FakeTarget implements WriteTarget {
  readonly path = '/f';
  content = Buffer.alloc(0);
  /** File size at the last successful sync. */
  syncedBytes = 0;
  rollbackFails = false;
  pending: (() => void)[] = [];
  /** Outcome of the next write: the fraction of its bytes to write, in thousandths, and an optional error. */
  nextWrite: () => { permille: number; code: string | null } = () => ({ permille: 1000, code: null });
  nextSync: () => string | null = () => null;
  inline = false;

  writeParts(
    parts: readonly Buffer[],
    position: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void {
    assert.equal(position, this.content.length, 'writes must be contiguous');
    const { permille, code } = this.nextWrite();
    this.#complete(() => {
      const all = Buffer.concat(parts);
      const written = all.subarray(0, Math.max(1, Math.floor((all.length * permille) / 1000)));
      this.content = Buffer.concat([this.content, written]);
      done(code, code === null ? written.length : 0);
    });
  }

  sync(done: (code: string | null) => void): void {
    const sizeBytes = this.content.length;
    const code = this.nextSync();
    this.#complete(() => {
      if (code === null) this.syncedBytes = sizeBytes;
      done(code);
    });
  }

  rollbackTo(sizeBytes: number): string | null {
    if (this.rollbackFails) return 'EIO';
    this.content = this.content.subarray(0, sizeBytes);
    return null;
  }

  #complete(completion: () => void): void {
    if (this.inline) completion();
    else this.pending.push(completion);
  }
}

test('despite failures and short writes, the file contains exactly the successful appends in order, and each callback runs once', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('append' as const), lengthBytes: fc.nat(50) }),
    fc.record({ kind: fc.constant('flush' as const), lengthBytes: fc.constant(0) }),
    fc.record({ kind: fc.constant('complete' as const), lengthBytes: fc.constant(0) }),
  );
  const writeOutcomes = fc.array(fc.record({ permille: fc.nat(1000), fails: fc.boolean() }), {
    minLength: 30,
    maxLength: 30,
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), writeOutcomes, fc.boolean(), (steps, writes, inline) => {
      const target = new FakeTarget();
      target.inline = inline;
      let writeNumber = 0;
      target.nextWrite = () => {
        const { permille, fails } = writes[writeNumber++ % 30] as (typeof writes)[0];
        return { permille, code: fails && permille % 3 === 0 ? 'EIO' : null };
      };
      const writer = new FileWriter(target, 0);
      const outcomes: (string | null | undefined)[] = [];
      const submitted: Buffer[] = [];
      let flushes = 0;
      for (const { kind, lengthBytes } of steps) {
        if (kind === 'complete') target.pending.shift()?.();
        if (kind === 'append') {
          const i = submitted.length;
          submitted.push(Buffer.alloc(lengthBytes, i + 1));
          outcomes.push(undefined);
          writer.append([submitted[i] as Buffer], (error) => {
            assert.equal(outcomes[i], undefined, 'the callback runs once');
            assert.ok(
              outcomes.slice(0, i).every((before) => before !== undefined),
              'appends complete in order',
            );
            outcomes[i] = error?.code ?? null;
          });
        }
        if (kind === 'flush') {
          const before = submitted.length;
          flushes++;
          writer.flush((error) => {
            flushes--;
            assert.equal(error, null);
            assert.ok(outcomes.slice(0, before).every((outcome) => outcome !== undefined));
            const succeeded = submitted.slice(0, before).filter((_, i) => outcomes[i] === null);
            assert.ok(
              target.syncedBytes >= Buffer.concat(succeeded).length,
              'a flush covers all earlier appends',
            );
          });
        }
      }
      while (target.pending.length > 0) target.pending.shift()?.();
      assert.deepEqual(target.content, Buffer.concat(submitted.filter((_, i) => outcomes[i] === null)));
      assert.equal(writer.sizeBytes, target.content.length);
      assert.equal(flushes, 0);
      assert.equal(writer.busy, false);
    }),
  );
});

test('a failed append cancels the appends queued after it, but not those issued from its callback', () => {
  const target = new FakeTarget();
  const writer = new FileWriter(target, 0);
  const codes: string[] = [];
  target.nextWrite = () => ({ permille: 1000, code: 'ENOSPC' });
  const record = (name: string) => (error: { code: string } | null) =>
    void codes.push(`${name} ${error?.code}`);
  writer.append([Buffer.from('a')], (error) => {
    record('a')(error);
    target.nextWrite = () => ({ permille: 1000, code: null });
    writer.append([Buffer.from('d')], record('d'));
  });
  writer.append([Buffer.from('b')], record('b'));
  writer.append([Buffer.from('c')], record('c'));
  while (target.pending.length > 0) target.pending.shift()?.();
  assert.deepEqual(codes, ['a ENOSPC', 'b ECANCELED', 'c ECANCELED', 'd undefined']);
  assert.equal(target.content.toString(), 'd');
});

test('flushes requested during a sync share the next sync', () => {
  const target = new FakeTarget();
  const writer = new FileWriter(target, 0);
  let syncs = 0;
  target.nextSync = () => {
    syncs++;
    return null;
  };
  const completed: number[] = [];
  for (let i = 0; i < 5; i++) writer.flush(() => completed.push(i));
  assert.equal(target.pending.length, 1);
  while (target.pending.length > 0) target.pending.shift()?.();
  assert.deepEqual(completed, [0, 1, 2, 3, 4]);
  assert.equal(syncs, 2);
});
