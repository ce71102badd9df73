import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { VirtualDisk } from '../../sim/virtual/disk.ts';
import { Random } from '../base/random.ts';
import { randomUuid } from '../base/uuid.ts';
import { LogDirectory } from '../log/directory/log-directory.ts';
import { StorageWatch } from './storage-watch.ts';

const FAILURE_TIMEOUT_MS = 30_000;

/** Watches two log directories and a separate metadata directory. */
function setup(isReportedOffline: boolean) {
  const random = new Random(1);
  const clock = new VirtualClock();
  const disk = new VirtualDisk({ random });
  const errors: string[] = [];
  const [a, b, metadata] = ['/a', '/b', '/m'].map((path) => {
    disk.makeDirectory(path);
    const info = {
      path,
      directoryId: randomUuid(random),
      clusterId: 'c',
      hadCleanShutdown: true,
      markerBrokerEpoch: -1,
      mayHaveLostWrites: false,
    };
    return new LogDirectory(info, disk.lock(`${path}/.lock`));
  }) as [LogDirectory, LogDirectory, LogDirectory];
  const watch = new StorageWatch({
    directories: [a, b, metadata],
    logDirs: ['/a', '/b'],
    metadataLogDir: '/m',
    failureTimeoutMs: FAILURE_TIMEOUT_MS,
    isReportedOffline: () => isReportedOffline,
    disk,
    clock,
    onLost: ({ message }) => errors.push(message),
  });
  return { a, b, metadata, clock, disk, errors, watch };
}

const cause = new Error('bad disk');

test('a node survives the failure of one of several log directories once the controller is notified', () => {
  const { a, b, clock, errors } = setup(true);
  a.fail(cause);
  clock.runFor(FAILURE_TIMEOUT_MS * 2);
  assert.deepEqual(errors, []);
  b.fail(cause);
  clock.runFor(1);
  assert.equal(errors.length, 1);
  assert.match(errors[0] ?? '', /^All log directories have failed \(\/a, \/b\)/);
});

test('storage is reported as lost if the controller cannot be notified of a directory failure in time', () => {
  const { a, clock, errors } = setup(false);
  a.fail(cause);
  clock.runFor(FAILURE_TIMEOUT_MS - 1);
  assert.deepEqual(errors, []);
  clock.runFor(2);
  assert.match(errors.join('\n'), /^Could not report the failure of log directory \/a .* within 30000 ms/);
});

test('a removed directory is detected within seconds, unless the watch is closed', () => {
  const first = setup(true);
  first.disk.removeTree('/m');
  first.clock.runFor(3000);
  assert.match(first.errors.join('\n'), /^The metadata log directory has failed \(\/m\)/);
  const second = setup(true);
  second.watch.close();
  second.disk.removeTree('/m');
  second.clock.runFor(60_000);
  assert.deepEqual(second.errors, []);
});
