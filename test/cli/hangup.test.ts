// Closing the terminal shuts down the broker unless it was started with `nohup`. The tests get a terminal
// from `script` and close it by killing that process.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { test, type TestContext } from 'node:test';
import { toolOrSkip } from '../harness/environment.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { isResponsive } from '../harness/clients/raw-connection.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { eventually, sleep } from '../harness/wait.ts';

const WAIT = { timeoutMs: 20_000, intervalMs: 25 };

/**
 * Starts a broker on a new pseudo-terminal, then closes the terminal. Returns null if `script` is not
 * installed.
 * @param prefix a command that wraps the broker, such as `nohup`, or an empty string
 */
async function startAndCloseTerminal(t: TestContext, prefix: string) {
  const script = toolOrSkip(t, 'script');
  if (script === null) return null;
  const port = await freePort();
  const temporary = temporaryDirectory('hangup');
  t.after(temporary.remove);
  const directory = `${temporary.path}/data`;
  const broker = `${process.execPath} ${ODRADEK_PROGRAM} start --port ${port} --data-dir ${directory}`;
  const terminal = spawn(script, ['-qec', `${prefix} ${broker} & echo "pid $!"; wait`, '/dev/null'], {
    cwd: temporary.path,
  });
  const pid = await new Promise<number>((resolve) => {
    createInterface({ input: terminal.stdout }).on('line', (line) => {
      const found = /pid (\d+)/.exec(line)?.[1];
      if (found !== undefined) resolve(Number(found));
    });
  });
  t.after(() => existsSync(`/proc/${pid}`) && process.kill(pid, 'SIGKILL'));
  await eventually('the broker responds', () => isResponsive(port), WAIT);
  terminal.kill('SIGKILL');
  const hasShutDownCleanly = () => existsSync(`${directory}/.kafka_cleanshutdown`);
  return { pid, port, hasShutDownCleanly };
}

test('a broker shuts down cleanly when its terminal is closed', async (t) => {
  const broker = await startAndCloseTerminal(t, '');
  if (broker !== null) await eventually('a clean shutdown', broker.hasShutDownCleanly, WAIT);
});

test('a broker started with nohup outlives its terminal', async (t) => {
  const broker = await startAndCloseTerminal(t, 'nohup');
  if (broker === null) return;
  await sleep(1000);
  assert.equal(await isResponsive(broker.port), true);
  process.kill(broker.pid, 'SIGHUP');
  await sleep(500);
  assert.equal(await isResponsive(broker.port), true);
  process.kill(broker.pid, 'SIGTERM');
  await eventually('a clean shutdown', broker.hasShutDownCleanly, WAIT);
});
