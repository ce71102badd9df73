import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { parse } from 'yaml';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { isolatedTest, startContainers, volume } from './containers.ts';

interface Service {
  readonly hostname: string;
  readonly ports: readonly [string];
  readonly volumes: readonly [string];
  readonly environment: Record<string, string>;
}

isolatedTest(
  'the Compose cluster serves the host and other containers, also without one node',
  ['kcat'],
  async (t) => {
    const text = readFileSync(join(ROOT_DIRECTORY, 'deploy/compose.yaml'), 'utf8');
    const services = Object.values((parse(text, { merge: true }) as { services: Service[] }).services);
    const containers = await startContainers(
      t,
      services.map(({ hostname, volumes, environment }) => {
        const [name = '', path = ''] = volumes[0].split(':');
        const mounts = { [path]: volume(name) };
        return {
          hostName: hostname,
          command: ['odradek'],
          env: environment,
          mounts,
          readinessPath: '/healthz',
        };
      }),
    );
    for (const { hostname, ports } of services) {
      const [host, published, target] = ports[0].split(':');
      const proxy = net.createServer((socket) =>
        pipeline(socket, net.connect(Number(target), hostname), socket, () => {}),
      );
      proxy.listen(Number(published), host);
      t.after(() => void proxy.close());
    }
    const kcat = (broker: string, args: string[], input = '') =>
      run('kcat', ['-b', broker, '-t', 'orders', ...args], { timeoutMs: 20_000, input });
    await kcat('localhost:9092', ['-P'], 'before\n');
    assert.match((await kcat('node1:19092', ['-L'])).stdout, /replicas: \d,\d,\d, isrs: \d,\d,\d/);
    assert.equal(await containers[0]?.stop(), 0);
    await kcat('localhost:9093', ['-P'], 'after\n');
    assert.equal((await kcat('node3:19092', ['-C', '-e', '-q'])).stdout, 'before\nafter\n');
  },
);
