// Compares `odradek top` with the bytes that kcat sends and receives, as counted by a TCP relay.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { TrafficSummary } from '../../../src/client/traffic/traffic-summary.ts';
import { Broker } from '../../../src/index.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { IS_FULL } from '../../harness/rounds.ts';
import { run } from '../../harness/run.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

/** Large enough for sendfile and the network threads. */
const INPUT = `${'x'.repeat(9_999)}\n`.repeat(400);
const WAIT = { timeoutMs: 30_000 };

test('odradek top reports exactly the bytes that kcat transfers', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const [port, relayedPort] = await reservePorts(2);
  let wire = { bytesIn: 0, bytesOut: 0 };
  const relay = createServer((client) => {
    const upstream = connect(Number(relayedPort), '127.0.0.1');
    client
      .on('data', ({ length }) => (wire.bytesIn += length))
      .on('error', () => upstream.end())
      .pipe(upstream);
    upstream
      .on('data', (data) => {
        wire.bytesOut += data.length;
        if (client.writable) client.write(data);
      })
      .on('error', () => client.destroy());
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  t.after(() => relay.close());
  const relayAddress = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const broker = await Broker.start({
    topics: ['orders'],
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${port},RELAYED://127.0.0.1:${relayedPort}`,
      'advertised.listeners': `PLAINTEXT://127.0.0.1:${port},RELAYED://${relayAddress}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,RELAYED:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'num.network.threads': 2,
    },
  });
  t.after(() => broker.close());
  const cli = new Cli(`127.0.0.1:${port}`);
  const top = async (...args: string[]): Promise<TrafficSummary> =>
    (await cli.json(['top', '--window', '1m', ...args])) as TrafficSummary;

  for (const [clientId, ...args] of [
    ['writer', '-P'],
    ['reader\x1b[2J', '-C', '-e'],
  ] as const) {
    wire = { bytesIn: 0, bytesOut: 0 };
    const input = args[0] === '-P' ? INPUT : '';
    await run(kcat, ['-b', relayAddress, '-t', 'orders', '-X', `client.id=${clientId}`, ...args], {
      input,
      timeoutMs: 30_000,
    });
    // The broker accounts the last fetch when it notices the disconnect.
    await retryUntilPasses(async () => {
      const { bytesIn, bytesOut } = (await top('--client', clientId)).total.counts;
      assert.deepEqual({ bytesIn, bytesOut }, wire);
    });
    assert.ok(wire.bytesIn + wire.bytesOut > INPUT.length);
  }
  const table = await cli.text(['top', '--window', '1m', '--sort', 'out', '-n', '1']);
  assert.match(table, /^ +IN\/S .* TOPICS\n.* User:ANONYMOUS +reader\\u001b\[2J +application +orders\n$/);
  assert.match(
    (await cli.failure(['top', '--by', 'host'])).stderr,
    /expected one of principal, client, topic/,
  );

  await t.test('the live view follows keys, outlives the broker and restores the terminal', async (live) => {
    const script = toolOrSkip(live, 'script');
    if (script === null) return;
    const command = [process.execPath, ...cli.arguments(['top', '--window', '1m', '--interval', '1s'])].join(
      ' ',
    );
    const child = spawn(script, ['-qec', command, '/dev/null'], { env: { ...process.env, TERM: 'xterm' } });
    live.after(() => child.kill());
    let screen = '';
    child.stdout.on('data', (data: Buffer) => (screen += data.toString()));
    await eventually('the clients are shown', () => screen.includes('writer'), WAIT);
    await eventually('the view is updated', () => screen.split('[q] quit').length > 2, WAIT);
    child.stdin.write('sgg');
    await eventually('the topics are shown', () => /sort: in[^]*orders +application/.test(screen), WAIT);
    if (IS_FULL) {
      await broker.close();
      await eventually('the outage is shown', () => screen.includes('No data'), WAIT);
    }
    child.stdin.write('q');
    assert.deepEqual(await once(child, 'close'), [0, null]);
    assert.ok(screen.endsWith('\x1b[?1049l'));
  });
});
