import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import { nullLogger } from '../base/logger.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { LogHarness, TOPIC_ID } from './testing/log-harness.ts';
import type { LogDirectory } from './directory/log-directory.ts';
import { openLogDirectories, type OpenDirectoriesOptions } from './directory/open-directories.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

const TWO_DIRECTORIES = { paths: ['/a', '/b'] };

function environmentOf(harness: LogHarness) {
  const { clock, disk, compute, random } = harness;
  return { clock, disk, compute, random, logger: nullLogger };
}

function openDirectories(
  harness: LogHarness,
  options: Partial<OpenDirectoriesOptions> = {},
): { error: BrokerError | null; directories: LogDirectory[] } {
  let result: { error: BrokerError | null; directories: LogDirectory[] } | null = null;
  const defaults = { paths: harness.paths, nodeId: 1, clusterId: null, formatIfBlank: true };
  openLogDirectories(environmentOf(harness), { ...defaults, ...options }, (error, directories) => {
    result = { error, directories };
  });
  harness.clock.runUntilTrue(() => result !== null);
  assert.ok(result !== null);
  return result;
}

suite('log directories', () => {
  test('blank directories are formatted with one cluster ID and distinct directory IDs', () => {
    const harness = new LogHarness(TWO_DIRECTORIES);
    const { directories } = openDirectories(harness);
    assert.equal(directories.length, 2);
    const [a, b] = directories as [LogDirectory, LogDirectory];
    assert.equal(a.clusterId, b.clusterId);
    assert.notEqual(a.directoryId, b.directoryId);
    for (const directory of directories) directory.release();
    harness.disk.crash('power');
    const reopened = openDirectories(harness).directories;
    assert.deepEqual(
      reopened.map((directory) => directory.directoryId),
      [a.directoryId, b.directoryId],
    );
  });

  test('a new directory takes the cluster ID of an already formatted one', () => {
    const harness = new LogHarness(TWO_DIRECTORIES);
    const [a] = openDirectories(harness, { paths: ['/a'], clusterId: 'the-cluster' }).directories;
    a?.release();
    const both = openDirectories(harness).directories;
    assert.deepEqual(
      both.map((directory) => directory.clusterId),
      ['the-cluster', 'the-cluster'],
    );
  });

  test('opening fails if a directory is locked, and releases the locks already acquired', () => {
    const harness = new LogHarness(TWO_DIRECTORIES);
    const [locked] = openDirectories(harness, { paths: ['/b'] }).directories;
    const rejected = openDirectories(harness);
    assert.equal(rejected.error?.code, 'DIRECTORY_LOCKED');
    assert.match(
      rejected.error?.message ?? '',
      /\/b is in use by another broker \(.*locked by another broker/,
    );
    locked?.release();
    assert.equal(openDirectories(harness).error, null);
  });

  const withMetaProperties = (text: string): LogHarness => {
    const harness = new LogHarness();
    harness.disk.makeDirectory('/data');
    harness.disk.replaceFile('/data/meta.properties', Buffer.from(text), () => {});
    return harness;
  };

  test('opening fails if a directory belongs to another node or cluster, is unformatted, or is unreadable', () => {
    const codeOf = (harness: LogHarness, options: Partial<OpenDirectoriesOptions> = {}): string | undefined =>
      openDirectories(harness, options).error?.code;
    assert.equal(codeOf(withMetaProperties('version=1\ncluster.id=c\nnode.id=2\n')), 'DIRECTORY_MISMATCH');
    assert.equal(
      codeOf(withMetaProperties('version=1\ncluster.id=c\nnode.id=1\n'), { clusterId: 'd' }),
      'DIRECTORY_MISMATCH',
    );
    assert.equal(codeOf(withMetaProperties('version=7\n')), 'DIRECTORY_UNREADABLE');
    assert.equal(codeOf(new LogHarness(), { formatIfBlank: false }), 'DIRECTORY_NOT_FORMATTED');
    const withLogs = new LogHarness();
    withLogs.disk.makeDirectory('/data/t-0');
    assert.equal(codeOf(withLogs), 'DIRECTORY_NOT_EMPTY');
    const interrupted = new LogHarness();
    interrupted.disk.makeDirectory('/data/__cluster_metadata-0');
    assert.equal(codeOf(interrupted), 'DIRECTORY_NOT_FORMATTED');
  });

  test('a directory without an ID is assigned one', () => {
    const harness = withMetaProperties('version=1\ncluster.id=c\nnode.id=1\n');
    const [directory] = openDirectories(harness).directories;
    directory?.release();
    assert.equal(openDirectories(harness).directories[0]?.directoryId, directory?.directoryId);
  });

  test('opening a directory durably removes the clean shutdown marker', () => {
    const harness = new LogHarness().open();
    harness.close(42);
    const first = openDirectories(harness).directories[0];
    assert.deepEqual([first?.hadCleanShutdown, first?.markerBrokerEpoch], [true, 42]);
    harness.disk.crash('power');
    const second = openDirectories(harness).directories[0];
    assert.deepEqual([second?.hadCleanShutdown, second?.markerBrokerEpoch], [false, -1]);
  });

  test("a disk error while opening is reported with the directory's path", () => {
    const harness = new LogHarness();
    harness.disk.faults.add({ operation: 'append' });
    const { error } = openDirectories(harness);
    assert.equal(error?.code, 'DIRECTORY_UNREADABLE');
    assert.match(error?.message ?? '', /\/data/);
  });
});

suite('log manager', () => {
  test('a new log is placed in the requested directory, or else in the one with the fewest logs', () => {
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    const { manager } = harness;
    assert.ok(manager);
    for (let i = 0; i < 6; i++) manager.create('t', i, TOPIC_ID);
    const paths = [...manager.all()].map((log) => log.directory.path);
    assert.deepEqual(paths.toSorted(), ['/a', '/a', '/a', '/b', '/b', '/b']);
    const b = manager.directories[1];
    assert.ok(b);
    for (let i = 6; i < 9; i++) {
      assert.equal(manager.create('t', i, TOPIC_ID, { directoryId: b.directoryId }).directory, b);
    }
    assert.throws(() => manager.create('t', 9, TOPIC_ID, { directoryId: ZERO_UUID }), {
      code: 'LOG_DIRECTORY_OFFLINE',
    });
  });

  test('logs in all directories are loaded after a restart', () => {
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    for (let i = 0; i < 10; i++) harness.produce(harness.log('t', i), harness.batch(i + 1));
    harness.close();
    harness.open();
    assert.equal(harness.manager?.count, 10);
    for (let i = 0; i < 10; i++) assert.equal(harness.log('t', i).logEndOffset, i + 1);
    // The broker epoch that `harness.close` writes by default.
    assert.equal(harness.manager?.previousBrokerEpoch, 7);
  });

  test('the previous broker epoch is unknown if the clean shutdown markers disagree', () => {
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    harness.close();
    harness.disk.remove('/b/.kafka_cleanshutdown');
    harness.open();
    assert.equal(harness.manager?.previousBrokerEpoch, -1);
    assert.deepEqual(
      harness.directories.map((directory) => directory.hadCleanShutdown),
      [true, false],
    );
  });

  test('deleting a log frees its name immediately and removes its files after the delay, even across a restart', () => {
    const harness = new LogHarness({ config: { fileDeleteDelayMs: 1000 } }).open();
    const log = harness.log();
    harness.produce(log, harness.batch(2));
    harness.manager?.delete('t', 0);
    assert.equal(harness.manager?.get('t', 0), null);
    assert.equal(harness.append(log, harness.batch(1)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    const recreated = harness.log();
    assert.equal(recreated.logEndOffset, 0);
    const deleted = (): number =>
      harness.disk.list('/data').filter((entry) => /^t-0\.[0-9a-f]{32}-delete$/.test(entry.name)).length;
    assert.equal(deleted(), 1);
    harness.clock.runFor(1000);
    assert.equal(deleted(), 0);
    harness.manager?.delete('t', 0);
    harness.crash('process');
    harness.managerOptions = { fileDeleteDelayMs: 500 };
    harness.open();
    assert.equal(harness.manager?.count, 0);
    assert.equal(deleted(), 1);
    harness.clock.runFor(500);
    assert.equal(deleted(), 0);
  });

  test('deleting a log fails its in-flight appends', () => {
    const harness = new LogHarness({
      disk: { latency: { appendMs: [1, 1], flushMs: [1, 1], flushDirectoryMs: [1, 1], inlineAppends: 0 } },
    }).open();
    const log = harness.log();
    let code = -1;
    log.append(harness.request(harness.batch(1)), (outcome) => {
      code = outcome.errorCode;
    });
    harness.manager?.delete('t', 0);
    harness.clock.runFor(10);
    assert.equal(code, ErrorCode.KAFKA_STORAGE_ERROR);
  });

  test('deleting a log during a flush does not take the directory offline', () => {
    const harness = new LogHarness({
      disk: { latency: { appendMs: [1, 1], flushMs: [1, 1], flushDirectoryMs: [1, 1], inlineAppends: 0 } },
    }).open();
    for (let waitMs = 0; waitMs < 8; waitMs++) {
      const log = harness.log();
      log.assignEpoch(3, 0);
      harness.append(log, harness.batch(1));
      log.flush(() => undefined);
      harness.clock.runFor(waitMs);
      harness.manager?.delete('t', 0);
      harness.clock.runFor(20);
      assert.equal(log.directory.offlineCause, null);
    }
  });

  test('startup fails if a log exists in two directories', () => {
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    harness.log();
    harness.close();
    harness.disk.makeDirectory('/b/t-0');
    assert.throws(() => harness.open(), { code: 'LOG_DUPLICATED' });
  });

  test('a startup that fails on a duplicate log closes both copies', () => {
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    harness.produce(harness.log(), harness.batch(1));
    harness.close();
    harness.disk.makeDirectory('/b/t-0');
    assert.throws(() => harness.open(), { code: 'LOG_DUPLICATED' });
    assert.equal(harness.disk.openFiles, 0);
  });

  test('a startup that fails on a duplicate log leaves the checkpoints unchanged', () => {
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    for (let i = 0; i < 6; i++) harness.produce(harness.log('t', i), harness.batch(1));
    harness.close();
    const checkpoints = () =>
      ['/a', '/b'].map((path) =>
        harness.disk.readFile(`${path}/recovery-point-offset-checkpoint`).toString(),
      );
    const before = checkpoints();
    assert.match(before.join(), /^t 5 1$/m);
    harness.disk.makeDirectory('/b/t-0');
    assert.throws(() => harness.open(), { code: 'LOG_DUPLICATED' });
    assert.deepEqual(checkpoints(), before);
  });

  test('an unreadable directory goes offline, and startup fails only if no directory is left', () => {
    expectErrors('log_dir.failed');
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    for (let i = 0; i < 4; i++) harness.produce(harness.log('t', i), harness.batch(1));
    const logCountInB = [...(harness.manager?.all() ?? [])].filter(
      (log) => log.directory.path === '/b',
    ).length;
    harness.close();
    const clearFault = harness.disk.faults.add({ operation: 'list', pathPrefix: '/b/t' });
    harness.open();
    assert.deepEqual(
      harness.directories.map((directory) => directory.offline),
      [false, true],
    );
    assert.equal(harness.manager?.count, 4 - logCountInB);
    harness.manager?.create('u', 0, TOPIC_ID);
    harness.close();
    clearFault();
    // The logs of the directory that was offline are loaded again.
    harness.open();
    assert.equal(harness.manager?.count, 5);
    harness.close();
    harness.disk.faults.add({ operation: 'list', pathPrefix: '/a/t' });
    harness.disk.faults.add({ operation: 'list', pathPrefix: '/b/t' });
    assert.throws(() => harness.open(), { code: 'LOG_DIRECTORY_OFFLINE' });
  });

  for (const [operation, path] of [
    ['list', '/b/t'],
    ['open', '/b/t'],
    ['open', '/b/recovery-point'],
    ['open', '/b/meta'],
  ] as const) {
    test(`startup fails without losing logs if file descriptors run out on ${operation} ${path}`, () => {
      expectErrors('log_dir.failed');
      const harness = new LogHarness(TWO_DIRECTORIES).open();
      for (let i = 0; i < 4; i++) harness.produce(harness.log('t', i), harness.batch(i + 1));
      for (const log of harness.manager?.all() ?? []) log.highWatermark = log.logEndOffset;
      harness.manager?.get('t', 3)?.advanceLogStart(2);
      harness.close();
      const clearFault = harness.disk.faults.add({ operation, pathPrefix: path, code: 'EMFILE' });
      assert.throws(() => harness.open(), { code: 'TOO_MANY_FILES', message: /ulimit/ });
      clearFault();
      harness.crash('process');
      harness.open();
      const found = [0, 1, 2, 3].map((i) => harness.manager?.get('t', i));
      assert.deepEqual(
        found.map((log) => [log?.logStartOffset, log?.logEndOffset]),
        [
          [0, 1],
          [0, 2],
          [0, 3],
          [2, 4],
        ],
      );
    });
  }

  test('a removed directory is detected within seconds', () => {
    expectErrors('log_dir.failed');
    const harness = new LogHarness(TWO_DIRECTORIES);
    const offlinePaths: string[] = [];
    harness.managerOptions = { onDirectoryOffline: (directory) => offlinePaths.push(directory.path) };
    harness.open();
    for (let i = 0; i < 4; i++) harness.log('t', i);
    harness.disk.removeTree('/a');
    harness.clock.runFor(3000);
    assert.deepEqual(offlinePaths, ['/a']);
    assert.deepEqual(
      [...(harness.manager?.all() ?? [])].map((log) => log.offline === (log.directory.path === '/a')),
      [true, true, true, true],
    );
    harness.close();
    assert.equal(harness.disk.exists('/b/.kafka_cleanshutdown'), true);
  });

  test('no clean shutdown marker is written to a directory in which a log failed to close', () => {
    expectErrors('log_dir.failed', 'log.close_failed');
    const harness = new LogHarness(TWO_DIRECTORIES).open();
    for (let i = 0; i < 2; i++) harness.produce(harness.log('t', i), harness.batch(1));
    harness.disk.faults.add({ operation: 'flush', pathPrefix: '/a/t' });
    harness.close();
    assert.equal(harness.disk.exists('/a/.kafka_cleanshutdown'), false);
    assert.equal(harness.disk.exists('/b/.kafka_cleanshutdown'), true);
  });

  test('a recreated log rejects appends while a full disk blocks the checkpoint reset, and can still be closed', () => {
    const harness = new LogHarness().open();
    harness.produce(harness.log(), harness.batch(3));
    harness.close();
    harness.open();
    harness.manager?.delete('t', 0);
    const clearFault = harness.disk.faults.add({
      operation: 'append',
      code: 'ENOSPC',
      pathPrefix: '/data/recovery',
    });
    const log = harness.log();
    const codes: number[] = [];
    log.append(harness.request(harness.batch(1)), (outcome) => codes.push(outcome.errorCode));
    harness.clock.runFor(1000);
    assert.deepEqual([...codes], [ErrorCode.KAFKA_STORAGE_ERROR]);
    log.append(harness.request(harness.batch(1)), (outcome) => codes.push(outcome.errorCode));
    clearFault();
    harness.clock.runFor(1000);
    assert.deepEqual([...codes], [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NONE]);
    harness.flush(log);
    harness.close();
    harness.open();
    harness.manager?.delete('t', 0);
    harness.disk.faults.add({ operation: 'append', code: 'ENOSPC', pathPrefix: '/data/recovery' });
    harness.log().append(harness.request(harness.batch(1)), (outcome) => codes.push(outcome.errorCode));
    harness.close();
    assert.deepEqual(codes, [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NONE, ErrorCode.KAFKA_STORAGE_ERROR]);
  });

  test('closing the manager closes all files', () => {
    const harness = new LogHarness({ config: { segmentBytes: 300, fileDeleteDelayMs: 0 } }).open();
    for (let i = 0; i < 10; i++) harness.produce(harness.log(), harness.batch(harness.records(2, 80)));
    harness.log().advanceLogStart(9);
    harness.clock.runFor(10);
    harness.log('u');
    harness.manager?.delete('u', 0);
    harness.close();
    assert.equal(harness.disk.openFiles, 0);
  });

  test('a clean startup with many logs yields to the event loop', () => {
    const harness = new LogHarness().open();
    for (let i = 0; i < 300; i++) harness.log('t', i);
    harness.close();
    const before = harness.clock.eventsRun;
    harness.open();
    assert.equal(harness.manager?.count, 300);
    assert.ok(harness.clock.eventsRun - before > 1);
  });
});
