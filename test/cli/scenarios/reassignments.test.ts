import { test } from 'node:test';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { reassignByCommand } from './reassignments.ts';

test('odradek topics reassign moves partitions while a producer writes to them', async (t) => {
  await reassignByCommand(t, ODRADEK_NODE);
});
