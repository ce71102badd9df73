import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { FaultFixture, TOPIC } from '../../harness/faults/fault-fixture.ts';
import { eventually } from '../../harness/wait.ts';

test('a replica move between log directories completes with concurrent writes and across broker crashes', async (t) => {
  const fixture = await FaultFixture.start(t);
  await fixture.createTopic({ 'segment.bytes': '1048576' });
  const [from, to] = fixture.directories;
  const partition = fixture.partitionIn(from);
  const name = `${TOPIC}-${partition}`;
  for (let i = 0; i < 60; i++) await fixture.mustProduce(partition, `${i} ${'m'.repeat(100_000)}`);
  for (let round = 0; round < 4; round++) {
    const [source, target] = round % 2 === 0 ? [from, to] : [to, from];
    assert.equal(await fixture.moveReplica(partition, target), ErrorCode.NONE);
    for (let i = 0; i < 5 * round; i++) await fixture.mustProduce(partition, `round ${round}, ${i}`);
    await fixture.killAndRestart();
    await eventually(
      'the replica is in the target directory',
      () => existsSync(join(target, name)) && !existsSync(join(source, name)),
      { timeoutMs: 20_000 },
    );
    await fixture.waitUntilWritable(partition);
    await fixture.checkAcknowledged(partition);
  }
});
