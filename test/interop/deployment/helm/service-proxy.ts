/** Stands in for kube-proxy, load balancers and their DNS records. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { volume } from '../containers.ts';
import { POD_DOMAIN } from './charts.ts';
import type { ControlPlane } from './control-plane.ts';
import type { Pod, Service } from './resources.ts';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Forwards TCP connections until the process exits. */
export async function forward(from: Address, to: Address): Promise<void> {
  const server = createServer({ noDelay: true }, (client) => {
    pipeline(client.unref(), connect({ ...to, noDelay: true }).unref(), client, () => client.destroy());
  });
  await once(server.listen(from).unref(), 'listening');
}

/** Routes a Service's ports on `host` to the first pod that it selects, and returns the first port. */
export async function routeService(
  api: ControlPlane,
  name: string,
  host: string,
  portField: 'port' | 'nodePort' = 'port',
): Promise<number> {
  const { selector, ports } = (await api.request<Service>('GET', `services/${name}`)).spec;
  const labels = Object.entries(selector).map((label) => label.join('='));
  const { items } = await api.request<{ items: Pod[] }>('GET', `pods?labelSelector=${labels.join()}`);
  const pod = items[0] ?? assert.fail(`${name} selects no pod`);
  for (const port of ports) {
    const target = pod.spec.containers[0].ports.find((each) => each.name === port.targetPort);
    assert.ok(target !== undefined, `${name} has no target port ${port.targetPort}`);
    await forward(
      { host, port: port[portField] },
      { host: `${pod.metadata.name}.${POD_DOMAIN}`, port: target.containerPort },
    );
  }
  return ports[0][portField];
}

let hostCount = 0;

/** Gives a name its own loopback address, which the pods can neither resolve nor reach, and returns it. */
export function addHost(name: string): string {
  const address = `127.0.2.${++hostCount}`;
  // NodeNetwork mounts this file as the test's /etc/hosts.
  appendFileSync(join(volume('network'), 'hosts-clients'), `${address} ${name}\n`);
  return address;
}
