import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerError } from '../../base/broker-error.ts';
import { createLogger } from '../../base/logger.ts';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import type { TerminationSignal } from '../../io/process/process.ts';
import { type RunningBroker, serve } from './serve.ts';

/** Runs `serve` with a fake process and a fake broker. The test controls signals, startup and shutdown. */
function setup(overrides: Record<string, string> = {}, isHumanReadable = true) {
  const lines: string[] = [];
  const errors: string[] = [];
  const exits: number[] = [];
  let onSignal: (signal: TerminationSignal) => void = () => assert.fail('no signal handler is registered');
  let onError: (error: unknown) => void = () => assert.fail('no uncaught error handler is registered');
  const started = Promise.withResolvers<RunningBroker>();
  const closed = Promise.withResolvers<void>();
  const storageFailure = Promise.withResolvers<Error>();
  let closeCount = 0;
  let readyCount = 0;
  let uptimeMs = 123.4;
  const broker: RunningBroker = {
    addresses: [{ listenerName: 'PLAINTEXT', host: '127.0.0.1', port: 40000 }],
    controllerAddresses: [],
    adminAddress: overrides['odradek.admin.port'] === '0' ? { host: '127.0.0.1', port: 40001 } : null,
    storageLost: storageFailure.promise,
    prepareShutdown: () => Promise.resolve(),
    close: () => (closeCount++, closed.promise),
  };
  const served = serve(
    {
      config: developmentConfig(overrides, { hostName: 'h', workingDirectory: '/w' }),
      // The slice removes the timestamp.
      logger: createLogger({ sink: (line) => lines.push(line.slice(25)), wallMs: () => 0, format: 'human' }),
      isHumanReadable,
      startBroker: () => started.promise,
    },
    {
      out: (line) => lines.push(line),
      err: (line) => errors.push(line),
      onTerminationSignal: (handler) => (onSignal = handler),
      onUncaught: (handler) => (onError = handler),
      exit: (code) => exits.push(code),
      uptimeMs: () => uptimeMs,
      notifyReady: () => {
        readyCount++;
      },
    },
  );
  return {
    lines,
    errors,
    exits,
    served,
    closeCount: () => closeCount,
    readyCount: () => readyCount,
    signal: (signal: TerminationSignal) => onSignal(signal),
    advanceTime: (durationMs: number) => {
      uptimeMs += durationMs;
    },
    uncaught: (error: unknown) => onError(error),
    started: () => started.resolve(broker),
    startFailed: (error: Error) => started.reject(error),
    closed: () => closed.resolve(),
    storageLost: (error: Error) => storageFailure.resolve(error),
    closeFailed: (error: Error) => closed.reject(error),
  };
}

/** Waits until pending promise callbacks have run. */
const flushEventLoop = () => new Promise<void>((resolve) => setImmediate(resolve));

test('logs the Ready line and prints two hints in human-readable mode', async () => {
  const harness = setup();
  assert.equal(harness.readyCount(), 0);
  harness.started();
  await harness.served;
  assert.equal(harness.readyCount(), 1);
  assert.deepEqual(harness.lines.slice(1), [
    'INFO  Ready connectTo=127.0.0.1:9092 data=/w/odradek-data startMs=123 event=node.ready',
    '  Connect Kafka clients to 127.0.0.1:9092, for example: echo hello | kcat -b 127.0.0.1:9092 -P -t greetings',
    '  Data directory: /w/odradek-data. Press Ctrl-C to stop, or run "odradek --help" for options.',
  ]);
  assert.deepEqual(harness.exits, []);
});

test('reports the bound ports for port 0 and prints no hints in JSON mode', async () => {
  const harness = setup({ listeners: 'PLAINTEXT://127.0.0.1:0', 'odradek.admin.port': '0' }, false);
  harness.started();
  await harness.served;
  assert.deepEqual(harness.lines.slice(1), [
    'INFO  Ready connectTo=127.0.0.1:40000 admin=127.0.0.1:40001 data=/w/odradek-data startMs=123 event=node.ready',
  ]);
});

test('warns about unknown settings before startup', async () => {
  const harness = setup({ 'num.partition': '1' }, false);
  harness.started();
  await harness.served;
  assert.match(harness.lines[1] ?? '', /^WARN  Unknown setting num.partition .*num.partitions/);
});

test('the first signal closes the broker and exits with code 0', async () => {
  const harness = setup();
  harness.started();
  await harness.served;
  harness.signal('SIGTERM');
  await flushEventLoop();
  assert.deepEqual([harness.closeCount(), harness.exits], [1, []]);
  harness.closed();
  await flushEventLoop();
  assert.deepEqual(harness.exits, [0]);
  assert.match(harness.lines.at(-1) ?? '', /^INFO .* event=node\.stopped$/);
});

test('a second signal exits immediately with 128 plus the signal number, unless it is a duplicate', async () => {
  for (const [signal, code] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const) {
    const harness = setup();
    harness.started();
    await harness.served;
    harness.signal('SIGTERM');
    harness.advanceTime(20);
    harness.signal('SIGTERM');
    assert.deepEqual(
      [harness.closeCount(), harness.exits],
      [1, []],
      'a duplicate signal sent to the process group must be ignored',
    );
    harness.advanceTime(1000);
    harness.signal(signal);
    assert.deepEqual([harness.closeCount(), harness.exits], [1, [code]]);
  }
});

test('a signal during startup closes the broker once startup completes', async () => {
  const harness = setup();
  harness.signal('SIGINT');
  harness.started();
  await flushEventLoop();
  assert.equal(harness.closeCount(), 1);
  harness.closed();
  await harness.served;
  assert.deepEqual(harness.exits, [0]);
  assert.ok(!harness.lines.some((line) => line.includes('Ready')));
});

test('a startup failure prints the error and exits with code 1', async () => {
  const harness = setup();
  harness.startFailed(new BrokerError('DIRECTORY_LOCKED', 'Directory /w is locked'));
  await harness.served;
  assert.deepEqual(harness.errors, [
    'odradek: Directory /w is locked; stop that broker, or use --data-dir to choose a different directory',
  ]);
  assert.deepEqual(harness.exits, [1]);
});

test('a shutdown failure exits with code 1', async () => {
  const harness = setup();
  harness.started();
  await harness.served;
  harness.signal('SIGTERM');
  harness.closeFailed(new BrokerError('DISK', 'Disk full'));
  await flushEventLoop();
  assert.deepEqual(harness.exits, [1]);
  assert.match(harness.lines.at(-1) ?? '', /^ERROR .* error="Disk full" event=node\.shutdown_failed$/);
});

test('an uncaught error is logged and exits with code 1 without closing the broker', async () => {
  const harness = setup();
  harness.started();
  await harness.served;
  harness.uncaught(new TypeError('x'));
  assert.deepEqual([harness.closeCount(), harness.exits], [0, [1]]);
  assert.match(harness.lines.at(-1) ?? '', /^ERROR .*TypeError: x.* event=node\.uncaught_error$/);
});

test('a storage failure is logged and exits with code 1', async () => {
  const harness = setup();
  harness.started();
  await harness.served;
  harness.storageLost(new BrokerError('STORAGE_LOST', 'All log directories have failed (/w/a)'));
  await flushEventLoop();
  assert.deepEqual(harness.exits, [1]);
  assert.match(
    harness.lines.at(-1) ?? '',
    /^ERROR .*All log directories have failed.* event=node\.storage_failed$/,
  );
});
