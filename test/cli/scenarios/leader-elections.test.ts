// Tests the partition filters and leader elections of `odradek topics`. test/interop runs the same scenario
// against Apache Kafka brokers.
import { test } from 'node:test';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { electLeadersByCommand } from './leader-elections.ts';

test('odradek topics elects leaders in an Odradek cluster', async (t) => {
  await electLeadersByCommand(t, ODRADEK_NODE);
});
