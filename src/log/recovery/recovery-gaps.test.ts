import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { nullLogger } from '../../base/logger.ts';
import { LogHarness, type ReadRecord, readAll } from '../testing/log-harness.ts';
import type { LogConfig } from '../log-config.ts';
import { openLogDirectories } from '../directory/open-directories.ts';

const DIRECTORY = '/data/t-0';
const BATCH_RECORDS = 2;
const CHECKPOINTS = [
  'recovery-point-offset-checkpoint',
  'replication-offset-checkpoint',
  'cleaner-offset-checkpoint',
];

type Policy = LogConfig['cleanupPolicy'];

interface LogWithGap {
  readonly harness: LogHarness;
  /** The records before and after the gap. */
  readonly before: ReadRecord[];
  readonly after: ReadRecord[];
}

/**
 * Builds a crashed log without checkpoints whose second segment lacks its last batch, as Apache Kafka's
 * cleaner may leave it.
 */
function logWithGap(cleanupPolicy: Policy): LogWithGap {
  const harness = new LogHarness({ config: { segmentBytes: 900, indexIntervalBytes: 200 } }).open();
  const log = harness.log();
  for (let i = 0; i < 32; i++) harness.produce(log, harness.batch(BATCH_RECORDS), { leaderEpoch: i >> 3 });
  harness.flush(log);
  const records = readAll(log);
  const [, second, third] = log.segments;
  assert.ok(second !== undefined && third !== undefined && log.segmentCount > 4);
  const path = `${DIRECTORY}/${String(second.baseOffset).padStart(20, '0')}.log`;
  const batchBytes = second.sizeBytes / ((third.baseOffset - second.baseOffset) / BATCH_RECORDS);
  const end = third.baseOffset - BATCH_RECORDS;
  harness.crash('process');
  const content = harness.disk.readFile(path);
  writeFile(harness, path, content.subarray(0, content.length - batchBytes));
  // A cleaned segment has no index entries for removed batches.
  for (const suffix of ['.index', '.timeindex'])
    writeFile(harness, path.replace('.log', suffix), Buffer.alloc(0));
  harness.removeEvidence();
  harness.disk.flushDirectory(DIRECTORY, assert.ifError);
  for (const name of CHECKPOINTS)
    if (harness.disk.exists(`/data/${name}`)) harness.disk.remove(`/data/${name}`);
  harness.config = { ...harness.config, cleanupPolicy };
  return {
    harness,
    before: records.filter(({ offset }) => offset < end),
    after: records.filter(({ offset }) => offset >= third.baseOffset),
  };
}

function writeFile(harness: LogHarness, path: string, content: Buffer): void {
  harness.disk.replaceFile(path, Buffer.from(content), (error) => assert.equal(error, null));
}

suite('segments after an offset gap', () => {
  for (const policy of [['delete'], ['compact'], ['compact', 'delete']] as const) {
    test(`are kept after a process crash, cleanup.policy=${policy.join()}`, () => {
      const { harness, before, after } = logWithGap(policy);
      harness.open();
      const log = harness.log();
      assert.deepEqual(readAll(log), [...before, ...after]);
      log.checkInvariants();
      const { baseOffset } = harness.produce(log, harness.batch(1), { leaderEpoch: 9 });
      assert.equal(baseOffset, (after.at(-1)?.offset ?? 0) + 1);
      const all = readAll(log);
      harness.crash('process');
      assert.deepEqual(readAll(harness.open().log()), all);
      harness.close();
      assert.deepEqual(readAll(harness.open().log()), all);
    });

    test(`are kept in a directory written by another broker, cleanup.policy=${policy.join()}`, () => {
      const { harness, before, after } = logWithGap(policy);
      // Only this implementation writes boot-id, so the directory now looks like that of Apache Kafka.
      harness.disk.remove('/data/boot-id');
      harness.disk.crash('power');
      assert.deepEqual(readAll(harness.open().log()), [...before, ...after]);
    });

    test(`are kept after a power loss that follows a successful recovery, cleanup.policy=${policy.join()}`, () => {
      const { harness, before, after } = logWithGap(policy);
      harness.open();
      harness.clock.runFor(1);
      for (let i = 0; i < 5; i++) {
        harness.crash('power');
        assert.deepEqual(readAll(harness.open().log()), [...before, ...after]);
      }
    });
  }

  test('are deleted after a power loss if there is no sign of compaction, because the gap means lost writes', () => {
    const { harness, before } = logWithGap(['delete']);
    harness.disk.crash('power');
    const log = harness.open().log();
    assert.deepEqual(readAll(log), before);
    assert.equal(harness.produce(log, harness.batch(1), { leaderEpoch: 9 }).baseOffset, before.length);
  });

  test('are deleted after a power loss even if the first startup crashes before recovery', () => {
    const { harness, before } = logWithGap(['delete']);
    harness.disk.crash('power');
    const { clock, disk, compute, random } = harness;
    const environment = { clock: clock.forHost(), disk, compute, random, logger: nullLogger };
    const options = { paths: harness.paths, nodeId: 1, clusterId: null, formatIfBlank: true };
    let isOpen = false;
    openLogDirectories(environment, options, (error) => {
      assert.equal(error, null);
      isOpen = true;
    });
    assert.ok(clock.runUntilTrue(() => isOpen));
    harness.crash('process');
    assert.deepEqual(readAll(harness.open().log()), before);
  });

  test('a clean shutdown removes the boot-id file', () => {
    const harness = new LogHarness().open();
    assert.equal(harness.disk.readFile('/data/boot-id').toString(), `${harness.disk.bootId}\n`);
    harness.close();
    assert.equal(harness.disk.exists('/data/boot-id'), false);
  });
});
