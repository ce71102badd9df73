import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chownSync } from 'node:fs';
import { kcat } from './compose-project.ts';
import { createContainers, isolatedTest, volume } from './containers.ts';

const hostName = 'kafka';
const env = { KAFKA_ODRADEK_WORKERS: '2', KAFKA_NUM_PARTITIONS: '2' };
const BOOTSTRAP = 'localhost:9092';
const BITNAMI_UID = 1001;

isolatedTest(
  'workers serve published ports, share the health check and reopen their volume',
  ['kcat'],
  async (t) => {
    const node = createContainers(t, [{ hostName }])[0] ?? assert.fail();
    for (const port of [9092, 9192]) node.publish(t, port, port);
    const data = volume('data');
    const mounts = { '/bitnami/kafka/data': data };
    chownSync(data, BITNAMI_UID, 0);
    node.start({ hostName, env, mounts, user: String(BITNAMI_UID) });
    await node.waitUntilReady();
    for (const partition of ['0', '1']) await kcat(BOOTSTRAP, ['-P', '-p', partition], 'kept\n');
    assert.match(await kcat(BOOTSTRAP, ['-L']), /broker 10001 at localhost:9192.*leader 10001/s);

    const pid = String(node.workerPid(1));
    await node.exec(['kill', '-STOP', pid]);
    await assert.rejects(node.exec(['/usr/local/libexec/odradek/healthcheck']), /503/);
    await node.exec(['kill', '-CONT', pid]);
    assert.equal(await node.stop(), 0);
    assert.equal(node.output.match(/"node\.ready"/g)?.length, 1);

    // Leaves only the files in worker 1's partition directories unwritable for the default user.
    execFileSync('find', [data, '-maxdepth', '2', '-exec', 'chmod', 'a+rw', '{}', '+']);
    node.start({ hostName, env, mounts, readOnlyRoot: true });
    await node.waitUntilReady();
    assert.match(node.output, /running as UID 1001, the owner of \/bitnami\/kafka\/data\/worker1\//);
    assert.equal(await kcat(BOOTSTRAP, ['-C', '-e', '-q']), 'kept\nkept\n');
    assert.equal(await node.stop(), 0);
  },
);

isolatedTest('workers start with --secure and the console', [], async (t) => {
  const node = createContainers(t, [{ hostName }])[0] ?? assert.fail();
  node.start({ hostName, env, args: ['--secure', '--console'] });
  await node.waitUntilReady();
  const { stdout } = await node.exec(['odradek', 'cluster', '--command-config', 'admin.properties']);
  assert.match(stdout, /\b10001\b/);
  assert.equal(await node.stop(), 0);
});
