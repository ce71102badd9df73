// Tests the partition filters and leader elections of `odradek topics`. test/interop runs the same scenario
// against Apache Kafka brokers.
import { test } from 'node:test';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { electLeadersByCommand } from './leader-elections.ts';

test('odradek topics elects the leaders of Odradek', async (t) => {
  await electLeadersByCommand(t, ODRADEK_NODE);
});
