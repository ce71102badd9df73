// Uses the options and members that start and stop a broker, with their types.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Broker, BrokerError, type Logger, type StartOptions } from 'odradek';

const lines: string[] = [];
const take =
  (level: string) =>
  (message: string, fields?: Readonly<Record<string, unknown>>): void => {
    lines.push(`${level} ${message} ${JSON.stringify(fields ?? {})}`);
  };
const logger: Logger = {
  debug: take('debug'),
  info: take('info'),
  warn: take('warn'),
  error: take('error'),
  child: () => logger,
};

const dataDirectory: string = mkdtempSync(join(tmpdir(), 'odradek-program-'));
const options: StartOptions = {
  port: 0,
  dataDirectory,
  settings: { 'num.partitions': '2' },
  logger,
};
const broker: Broker = await Broker.start(options);
assert.equal(broker.dataDirectory, dataDirectory);
const port: number = broker.port;
assert.equal(broker.bootstrapServers, `127.0.0.1:${port}`);
await new Promise<void>((resolve, reject) => {
  const socket = connect(port, '127.0.0.1', () => {
    socket.destroy();
    resolve();
  });
  socket.once('error', reject);
});
assert.ok(lines.length > 0, 'the logger is told what happens');

// Another one in the same directory is refused.
const error: unknown = await Broker.start({ dataDirectory }).then(
  () => null,
  (thrown: unknown) => thrown,
);
assert.ok(error instanceof BrokerError && error instanceof Error);
const code: string = error.code;
assert.equal(code, 'DIRECTORY_LOCKED');
assert.equal(error.name, 'BrokerError');
const own = new BrokerError('CONFIG_INVALID', 'text', { cause: error });
assert.equal(own.cause, error);

const closed: Promise<void> = broker.close();
await closed;
rmSync(dataDirectory, { recursive: true });
console.log('every export works');
