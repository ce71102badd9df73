import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from './brokers/broker-process.ts';
import { findTool } from './environment.ts';
import {
  compareFiles,
  isNumberedValue,
  NUMBERED_RECORD_BYTES,
  numberedValue,
  writeNumberedFile,
} from './data/numbered-records.ts';
import { reservePorts } from './system/port-reservation.ts';
import { isResponsive, apiVersionsRequest, frame, RawConnection } from './clients/raw-connection.ts';
import { run } from './run.ts';
import { parseTrace } from './system/strace.ts';
import { freePort, temporaryDirectory } from './temporary.ts';

const NODE = process.execPath;

test('a numbered file contains one numbered value per line', (t) => {
  const directory = temporaryDirectory('harness');
  t.after(directory.remove);
  const path = join(directory.path, 'numbered');
  writeNumberedFile(path, 2_345);
  assert.equal(statSync(path).size, 2_345 * (NUMBERED_RECORD_BYTES + 1));
  const lines = readFileSync(path, 'latin1').split('\n');
  assert.equal(lines.pop(), '');
  for (const [number, line] of lines.entries()) {
    assert.ok(isNumberedValue(Buffer.from(line), number), `record ${number}`);
    assert.ok(line.startsWith(String(number).padStart(12, '0')));
  }
  assert.ok(!isNumberedValue(numberedValue(7), 8));
});

test('comparing files reports the first record that differs in content, length or order', (t) => {
  const directory = temporaryDirectory('harness');
  t.after(directory.remove);
  const expected = join(directory.path, 'expected');
  const actual = join(directory.path, 'actual');
  writeNumberedFile(expected, 3_000);
  writeNumberedFile(actual, 3_000);
  assert.equal(compareFiles(expected, actual), null);

  truncateSync(actual, 2_999 * (NUMBERED_RECORD_BYTES + 1));
  assert.match(compareFiles(expected, actual) ?? '', /shorter .*record 2999/);

  appendFileSync(actual, `${numberedValue(2_998).toString()}\n`);
  assert.match(compareFiles(expected, actual) ?? '', /record 2999/);

  const bytes = readFileSync(expected);
  bytes[1_500 * (NUMBERED_RECORD_BYTES + 1) + 100] = 0x21;
  writeFileSync(actual, bytes);
  assert.match(compareFiles(expected, actual) ?? '', /record 1500/);
});

test('run captures output and throws if the command fails, hangs or is missing', async () => {
  const ok = await run(NODE, ['-e', 'process.stdin.pipe(process.stdout)'], {
    timeoutMs: 30_000,
    input: 'thread',
  });
  assert.equal(ok.stdout, 'thread');
  await assert.rejects(
    run(NODE, ['-e', 'console.error("broken spool"); process.exit(3)'], { timeoutMs: 30_000 }),
    /code 3[^]*broken spool/,
  );
  await assert.rejects(
    run(NODE, ['-e', 'setInterval(() => 0, 1000)'], { timeoutMs: 200 }),
    /was killed after \d+ ms/,
  );
  await assert.rejects(run('/nowhere/tool', [], { timeoutMs: 1_000 }), /ENOENT/);
  assert.equal(findTool('no-such-tool-anywhere'), null);
});

test('strace output is summed per system call, including failed and interrupted calls', () => {
  const totals = parseTrace(
    [
      '101 sendfile(20, 21, [0], 1000) = 600',
      '101 sendfile(20, 21, [600], 400) = -1 EAGAIN (Resource temporarily unavailable)',
      '102 writev(20,  <unfinished ...>',
      '101 sendfile(20, 21, [600], 400 <unfinished ...>',
      '102 <... writev resumed>[{iov_base=""..., iov_len=64}], 1) = 64',
      '101 <... sendfile resumed>[1000]) = 400',
      '+++ exited with 0 +++',
    ].join('\n'),
  );
  assert.deepEqual(totals.get('sendfile'), { succeeded: 2, bytes: 1_000, failed: 1 });
  assert.deepEqual(totals.get('writev'), { succeeded: 1, bytes: 64, failed: 0 });
});

test('a raw connection splits its input into frames and detects a close', async (t) => {
  const server = createServer((socket) => {
    socket.once('data', () => {
      const both = Buffer.concat([frame(Buffer.from('first')), frame(Buffer.from('second'))]);
      socket.write(both.subarray(0, 6));
      setTimeout(() => {
        socket.end(both.subarray(6));
      }, 20);
    });
  });
  t.after(() => server.close());
  const port = await freePort();
  await new Promise<void>((resolve) => {
    server.listen(port, '127.0.0.1', resolve);
  });
  const connection = await RawConnection.open(port);
  connection.writeFrame(apiVersionsRequest(1));
  assert.equal((await connection.readFrame(20_000)).toString(), 'first');
  assert.equal((await connection.readFrame(20_000)).toString(), 'second');
  await assert.rejects(connection.readFrame(20_000), /connection ended/);
  assert.ok(await connection.waitForClose(20_000));
});

test('reserved ports are consecutive and never handed out twice', async () => {
  const reserved = new Set<number>();
  for (let i = 0; i < 100; i++) {
    const ports = await reservePorts(3);
    assert.deepEqual(
      ports,
      [0, 1, 2].map((offset) => (ports[0] ?? 0) + offset),
    );
    for (const port of ports) reserved.add(port);
  }
  assert.equal(reserved.size, 300);
});

/** A fake broker that responds to ApiVersions and prints "goodbye" on SIGTERM. */
const FAKE_BROKER = `
  const server = require('node:net').createServer((socket) => {
    socket.on('error', () => 0);
    socket.on('data', (request) => {
      const response = Buffer.alloc(14);
      response.writeInt32BE(10, 0);
      request.copy(response, 4, 8, 12);
      socket.write(response);
    });
  });
  server.listen(Number(process.argv[1]), '127.0.0.1', () => console.log('listening'));
  process.on('SIGTERM', () => { console.log('goodbye'); process.exit(0); });
`;

test('a broker process can be started, stopped, restarted and killed on the same port', async (t) => {
  const port = await freePort();
  const broker = new BrokerProcess({
    name: 'fake',
    command: NODE,
    args: ['-e', FAKE_BROKER, String(port)],
    port,
    startTimeoutMs: 30_000,
  });
  t.after(() => broker.dispose());
  assert.equal(await isResponsive(port), false);
  await broker.start();
  assert.ok(broker.running);
  assert.deepEqual(await broker.stop(), { code: 0, signal: null });
  assert.deepEqual([...broker.lines], ['listening', 'goodbye']);
  await broker.start();
  await broker.kill();
  assert.ok(!broker.running);
  assert.equal(await isResponsive(port), false);
});

test('a broker that exits during startup causes an error that includes its output', async () => {
  const broker = new BrokerProcess({
    name: 'fake',
    command: NODE,
    args: ['-e', 'console.log("disk full"); process.exit(5)'],
    port: await freePort(),
    startTimeoutMs: 30_000,
  });
  await assert.rejects(broker.start(), /exited during startup with code 5[^]*disk full/);
});
