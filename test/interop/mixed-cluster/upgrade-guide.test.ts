// Follows "Rolling upgrade" in docs/guides/upgrading.md, forwards and back, under acks=all load.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { buildCommit } from '../../../tools/build-commit.ts';
import { REPLICATED } from '../../cluster/odradek-cluster.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { AcknowledgedLoad } from '../../harness/cluster/acknowledged-load.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import {
  kafkaProgram,
  type NodeProgram,
  ODRADEK_NODE,
  odradekProgram,
} from '../../harness/cluster/node-program.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { LAST_RELEASE } from '../../released/fixtures.ts';

const GUIDE = readFileSync(join(ROOT_DIRECTORY, 'docs/guides/upgrading.md'), 'utf8');
const [ENTER = '', LEAVE = ''] = GUIDE.match(/(?<=^ +odradek )cluster maintenance .*/gm) ?? [];
const CONTROLLER = 9;

test('the guide upgrades from the last release, and rolls its controller back', async (t) => {
  const { directory } = buildCommit(LAST_RELEASE.commit);
  await followGuide(t, odradekProgram(join(directory, 'dist/odradek.mjs'), 'released'), true);
});

test('the guide replaces Kafka nodes, and rolls the controller back', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) await followGuide(t, kafkaProgram(tools), false);
});

/** A sole controller makes the version of the active controller predictable. */
async function followGuide(t: TestContext, old: NodeProgram, oldHasMaintenance: boolean): Promise<void> {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: REPLICATED,
    nodes: [CONTROLLER, 1, 2, 3].map((id) => ({
      id,
      roles: id === CONTROLLER ? 'controller' : 'broker',
      program: old,
    })),
  });
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'load', '--partitions', '3']);
  const step = (command: string, id: number): string[] => command.replace('ID', String(id)).split(' ');
  const replace = async (id: number, program: NodeProgram, inMaintenance: boolean): Promise<void> => {
    const flags = id === CONTROLLER ? ['--allow-unavailable'] : [];
    const load = new AcknowledgedLoad({ bootstrap: cluster.bootstrap, topic: 'load', partitions: 3 });
    try {
      await load.waitForMore(1);
      assert.partialDeepStrictEqual(await cli.json([...step(ENTER, id), ...flags]), {
        safeToStop: true,
        inMaintenance,
      });
      await cluster.node(id).process.stop();
      await load.waitForMore(3);
    } finally {
      await load.close();
    }
    cluster.node(id).changeProgram(program);
    if (id === 3) {
      const { code, stdout } = await cli.call([...step(ENTER, 1), '--max-wait', '0s']);
      assert.equal(code, 1);
      assert.match(stdout, /3 partitions would be below min.insync.replicas .*broker 3/);
    }
    await cluster.start([id]);
    const described = await new Cli(cluster.node(3).process.bootstrap).text(['cluster']);
    assert.equal(described.includes(`in maintenance: ${id}\n`), inMaintenance);
    await cli.text(step(LEAVE, id));
  };
  await cli.text(step(LEAVE, 3));
  await replace(3, ODRADEK_NODE, oldHasMaintenance);
  await replace(CONTROLLER, ODRADEK_NODE, oldHasMaintenance);
  await replace(2, ODRADEK_NODE, true);
  await replace(CONTROLLER, old, true);
  assert.equal(await cli.text(['cluster', 'maintenance', 'status']), 'No node is in maintenance.\n');
}
