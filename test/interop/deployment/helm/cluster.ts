/** A Kubernetes cluster with nodes in three zones, volumes, and a namespace that enforces `restricted`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { ROOT_DIRECTORY } from '../../../harness/environment.ts';
import { createContainers, volume } from '../containers.ts';
import { CHART, NAME, NAMESPACE, POD_DOMAIN, RELEASE } from './charts.ts';
import { API_PORT, ControlPlane } from './control-plane.ts';
import { API_SERVICE_HOST, PodRunner } from './kubelet.ts';
import type { Strings } from './resources.ts';
import { forward } from './service-proxy.ts';

export const ZONE_LABEL = 'topology.kubernetes.io/zone';
/** With three controllers, the last pod is only a broker. */
export const POD_COUNT = 4;

/** Zone a has more and larger nodes, so the scheduler prefers it unless the pods must spread. */
const NODES = ['a', 'a', 'a', 'a', 'b', 'c'].map((zone, i) => ({
  name: `worker-${i}`,
  zone,
  address: `127.0.1.${i + 1}`,
  cpu: zone === 'a' ? '64' : '1',
}));

export class Cluster {
  readonly api = new ControlPlane(volume('control-plane'));
  readonly pods: readonly PodRunner[];

  private constructor(t: TestContext) {
    const specs = Array.from({ length: POD_COUNT }, (_, i) => ({ hostName: `${NAME}-${i}.${POD_DOMAIN}` }));
    this.pods = createContainers(t, specs).map((container, i) => new PodRunner(this.api, container, i));
  }

  /** Call it once, inside an `isolatedTest`. */
  static async start(t: TestContext): Promise<Cluster> {
    const cluster = new Cluster(t);
    const { api } = cluster;
    await api.start(t, API_SERVICE_HOST);
    await forward({ host: API_SERVICE_HOST, port: API_PORT }, { host: '127.0.0.1', port: API_PORT });
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await api.request('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE, labels } });
    await createNodes(api);
    await createStorage(api);
    return cluster;
  }

  get firstPod(): PodRunner {
    return this.pods[0] as PodRunner;
  }

  /** Installs the release, or upgrades it with `values` on top of its current ones. Returns Helm's output. */
  async deploy(values: object, chart = CHART): Promise<string> {
    const args = ['upgrade', '--install', RELEASE, chart, '--reuse-values', '--values', '-'];
    return await this.api.run('helm', args, JSON.stringify(values));
  }

  /** Runs the shell commands in a section of the Kubernetes guide. */
  async followGuide(heading: string): Promise<void> {
    const guide = readFileSync(join(ROOT_DIRECTORY, 'docs/guides/kubernetes.md'), 'utf8');
    const script = new RegExp(`## ${heading}\n.*?\`{3}sh\n(.*?)\`{3}`, 's').exec(guide)?.[1];
    await this.api.run('sh', ['-ec', script ?? assert.fail(`no commands under ${heading}`)]);
  }

  async createSecret(name: string, stringData: Strings): Promise<void> {
    await this.api.request('POST', 'secrets', { metadata: { name }, stringData });
  }

  async startPods(): Promise<void> {
    await Promise.all(this.pods.map((pod) => pod.start()));
  }

  async terminatePods(): Promise<void> {
    await Promise.all(this.pods.map((pod) => pod.terminate()));
  }
}

export async function nodeOf(pod: PodRunner): Promise<(typeof NODES)[number]> {
  const { nodeName } = (await pod.pod()).spec;
  return NODES.find(({ name }) => name === nodeName) ?? assert.fail(nodeName);
}

async function createNodes(api: ControlPlane): Promise<void> {
  for (const { name, zone, address, cpu } of NODES)
    await api.request('POST', '/api/v1/nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name, [ZONE_LABEL]: zone } },
      status: {
        capacity: { cpu, memory: `${2 * Number(cpu)}Gi`, pods: '10' },
        addresses:
          zone === 'a'
            ? [{ type: 'InternalIP', address }]
            : [
                { type: 'InternalIP', address: '127.0.9.9' },
                { type: 'ExternalIP', address },
              ],
      },
    });
}

async function createStorage(api: ControlPlane): Promise<void> {
  await api.request('POST', '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: 'standard', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'disk.test',
    allowVolumeExpansion: true,
  });
  for (let i = 0; i < POD_COUNT; i++)
    await api.request('POST', '/api/v1/persistentvolumes', {
      metadata: { name: `disk-${i}` },
      spec: {
        storageClassName: 'standard',
        capacity: { storage: '20Gi' },
        accessModes: ['ReadWriteOnce'],
        csi: { driver: 'disk.test', volumeHandle: `disk-${i}` },
      },
    });
}
