// Tests quorum reconfiguration with `odradek cluster`. test/interop runs the same scenario against Apache
// Kafka controllers.
import { test } from 'node:test';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { changeQuorum } from './quorum-changes.ts';

test('odradek cluster adds and removes Odradek controllers', async (t) => {
  await changeQuorum(t, ODRADEK_NODE);
});
