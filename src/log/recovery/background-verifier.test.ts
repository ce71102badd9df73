// Recovers the same files with the addon's threads and with the portable disk, which has none.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { nullLogger } from '../../base/logger.ts';
import { createPorts } from '../../io/node/ports.ts';
import { addonOrSkip } from '../../io/testing/network-fixture.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { offsetFileName, RECOVERY_POINT_FILE } from '../directory/file-names.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import { openLogDirectories } from '../directory/open-directories.ts';
import { DEFAULT_LOG_CONFIG } from '../log-config.ts';
import { LogManager } from '../log-manager.ts';
import { LogHarness } from '../testing/log-harness.ts';

const { skip } = addonOrSkip();
const SEGMENT = offsetFileName(0, '.log');
/** More than one call of `verifyBatches` reports. Each batch has one record. */
const BATCHES = 1500;
/** This batch is larger than the thread's read buffer. */
const LARGE_OFFSET = 1201;
const GAP = 'log.records_missing_between_segments' as const;

/** Returns the files of a partition with aborted transactions, and the position of each batch. */
function writeLog(): { files: Map<string, Buffer>; positions: number[] } {
  const harness = new LogHarness().open();
  const log = harness.log();
  const positions = [0];
  for (let offset = 0; offset < BATCHES; offset++) {
    const producer = { producerId: Math.floor(offset / 100), producerEpoch: 0 };
    const isMarker = offset % 100 === 99;
    const batch = isMarker
      ? buildControlBatch(
          {
            records: [{ type: 'ABORT', coordinatorEpoch: 0 }],
            timestampMs: harness.clock.wallMs(),
            ...producer,
          },
          harness.compute,
        )
      : harness.batch(harness.records(1, offset === LARGE_OFFSET ? 300_000 : offset % 150), {
          ...producer,
          baseSequence: offset % 100,
          transactional: true,
        });
    assignOffsetAndEpoch(batch, 0, offset, 0);
    harness.produce(log, batch, { origin: 'replica', leaderEpoch: 0 });
    positions.push((positions[offset] as number) + batch.length);
  }
  harness.crash('process');
  const { disk } = harness;
  return {
    files: new Map(disk.list('/data/t-0').map(({ name }) => [name, disk.readFile(`/data/t-0/${name}`)])),
    positions,
  };
}

async function recover(
  t: TestContext,
  prefer: 'addon' | 'portable',
  files: ReadonlyMap<string, Buffer>,
  recoveryPoint: number,
) {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-recovery-'));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const environment = { ...createPorts({ prefer }), logger: nullLogger };
  const options = { paths: [root], nodeId: 1, clusterId: null, formatIfBlank: true };
  const open = (): Promise<readonly LogDirectory[]> =>
    new Promise((done) => openLogDirectories(environment, options, (_error, opened) => done(opened)));
  for (const formatted of await open()) formatted.release();
  fs.mkdirSync(join(root, 't-0'));
  for (const [name, content] of files) fs.writeFileSync(join(root, 't-0', name), content);
  fs.writeFileSync(join(root, RECOVERY_POINT_FILE), `0\n1\nt 0 ${recoveryPoint}\n`);
  const directories = await open();
  let checksums = 0;
  const crc32c = environment.compute.crc32c.bind(environment.compute);
  environment.compute.crc32c = (...args) => {
    checksums++;
    return crc32c(...args);
  };
  const manager = await new Promise<LogManager>((done, fail) =>
    LogManager.open(environment, { directories, configOf: () => DEFAULT_LOG_CONFIG }, (error, opened) =>
      opened === null ? fail(error) : done(opened),
    ),
  );
  const endOffset = manager.get('t', 0)?.logEndOffset;
  await new Promise((done) => manager.close({ clean: true, brokerEpoch: 1 }, () => done(null)));
  for (const directory of directories) directory.release();
  await new Promise<void>((done) => environment.disk.close(done));
  const names = fs
    .readdirSync(join(root, 't-0'))
    .filter((name) => /\.(log|index|txnindex|snapshot)$/.test(name));
  return {
    checksums,
    state: {
      endOffset,
      segmentBytes: fs.statSync(join(root, 't-0', SEGMENT)).size,
      files: names.map((name) => [name, hash('sha1', fs.readFileSync(join(root, 't-0', name)))]),
    },
  };
}

const { files, positions } = writeLog();
const original = files.get(SEGMENT) ?? assert.fail();

function flipped(offset: number, positionInBatch: number, mask: number): Buffer {
  const copy = Buffer.from(original);
  const position = (positions[offset] as number) + positionInBatch;
  copy.writeUInt8(copy.readUInt8(position) ^ mask, position);
  return copy;
}

// `valid` counts the batches before the first bad one, and `kept` those that stay in the segment. Valid
// batches after a bad one are salvaged into other files.
for (const { name, segment, valid, kept = valid, recoveryPoint = 0, error } of [
  { name: 'a valid segment', segment: original, valid: BATCHES, recoveryPoint: 700 },
  { name: 'a torn write', segment: original.subarray(0, -1), valid: BATCHES - 1 },
  { name: 'a preallocated segment', segment: Buffer.concat([original, Buffer.alloc(5000)]), valid: BATCHES },
  {
    name: 'a corrupt large batch',
    segment: flipped(LARGE_OFFSET, 299_000, 1),
    valid: LARGE_OFFSET,
    error: GAP,
  },
  { name: 'a corrupt magic', segment: flipped(1100, BatchField.magic, 3), valid: 1100, error: GAP },
  { name: 'a negative length', segment: flipped(0, BatchField.batchLength, 0x80), valid: 0 },
  {
    name: 'a corrupt offset, with a window in flight',
    segment: flipped(1, BatchField.baseOffset + 7, 1),
    valid: 1,
    error: GAP,
  },
  {
    name: 'a corrupt flushed batch',
    segment: flipped(1490, BatchField.crc, 1),
    valid: 1490,
    kept: BATCHES,
    recoveryPoint: 1495,
    error: 'log.transactional_batch_corrupt' as const,
  },
])
  test(`threads do not change the recovery of ${name}`, { skip }, async (t) => {
    if (error !== undefined) expectErrors(error);
    const crashed = new Map([...files, [SEGMENT, segment]]);
    const [threaded, inline] = await Promise.all([
      recover(t, 'addon', crashed, recoveryPoint),
      recover(t, 'portable', crashed, recoveryPoint),
    ]);
    assert.equal(threaded.state.segmentBytes, positions[kept]);
    assert.deepEqual(threaded.state, inline.state);
    const saved = inline.checksums - threaded.checksums;
    assert.ok(saved >= valid, `only ${saved} checksums left the main thread`);
  });
