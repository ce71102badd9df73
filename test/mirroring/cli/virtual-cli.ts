// Runs `odradek mirror` commands in virtual time.
import assert from 'node:assert/strict';
import { executeCutover } from '../../../src/cli/mirror/cutover.ts';
import { printStatus } from '../../../src/cli/mirror/status.ts';
import { executeVerify } from '../../../src/cli/mirror/verify.ts';
import type { Session } from '../../../src/cli/session.ts';
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import type { MirrorFixture } from '../mirror-fixture.ts';

/** Returns the output, which ends with `FAILED: ...` if the command would exit with 1. */
export async function run(
  { destination }: MirrorFixture,
  command: (session: Session) => Promise<void>,
): Promise<string> {
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const fail = (error: Error): void => print(`FAILED: ${error.message}`);
  const timeoutMs = 20_000;
  await command({
    ports: {
      ...destination.clientPorts,
      secrets: nodeSecurityPorts.secrets,
      openObjectStore: () => assert.fail(),
    },
    clientOptions: { ...destination.clientOptions, timeoutMs },
    bootstrapsFromControllers: false,
    timeoutMs,
    json: false,
    admin: destination.admin,
    out: print,
    note: print,
    fail,
    hasFailed: () => false,
  }).catch(fail);
  return lines.join('\n');
}

export function cutOver(
  pair: MirrorFixture,
  mode: 'promote' | 'failover',
  isPreview = false,
): Promise<string> {
  return run(pair, (session) => executeCutover(session, { mirror: 'm', mode, topics: null, isPreview }));
}

export function status(pair: MirrorFixture, wait = false): Promise<string> {
  return pair.source.wait(run(pair, (session) => printStatus(session, 'm', { timeout: '', wait })));
}

export function verify(pair: MirrorFixture): Promise<string> {
  return pair.source.wait(run(pair, (session) => executeVerify(session, 'm', null, {})));
}
