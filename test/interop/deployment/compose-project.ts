/** Runs the subset of the Compose format that this repository's files use. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { parse } from 'yaml';
import { run } from '../../harness/run.ts';
import { type Container, type ContainerSpec, createContainers, namedVolume, volume } from './containers.ts';

interface Service {
  readonly entrypoint?: readonly string[];
  readonly command?: readonly string[];
  readonly user?: string;
  readonly ports?: readonly string[];
  readonly volumes?: readonly string[];
  readonly environment?: Record<string, string>;
  readonly healthcheck?: { readonly test: string | readonly string[] };
  readonly depends_on?: object;
}

/** A service with `depends_on` is an init container: it runs to completion once the others are healthy. */
export class ComposeProject {
  readonly nodes: readonly Container[];
  readonly #jobs: readonly Container[];

  constructor(t: TestContext, file: string) {
    const { services } = parse(readFileSync(file, 'utf8'), { merge: true }) as {
      services: Record<string, Service>;
    };
    const containers = createContainers(t, Object.entries(services).map(specOf));
    for (const container of containers)
      for (const mapping of services[container.spec.hostName]?.ports ?? []) {
        const [published, target] = mapping.split(':').slice(-2);
        container.publish(t, Number(published), Number(target));
      }
    this.nodes = containers.filter(({ spec }) => services[spec.hostName]?.depends_on === undefined);
    this.#jobs = containers.filter((container) => !this.nodes.includes(container));
  }

  async up(): Promise<void> {
    for (const node of this.nodes) node.start();
    for (const node of this.nodes) await node.waitUntilReady();
    for (const job of this.#jobs) {
      job.start();
      assert.equal(await job.exited, 0, job.output);
    }
  }

  async down(): Promise<void> {
    for (const node of this.nodes.toReversed()) assert.equal(await node.stop(), 0, node.output);
  }
}

/** Runs kcat on the topic `orders` and returns its output. */
export async function kcat(broker: string, args: readonly string[], input = ''): Promise<string> {
  const options = ['-b', broker, '-t', 'orders', '-X', 'fetch.wait.max.ms=10'];
  return (await run('kcat', [...options, ...args], { timeoutMs: 10_000, input })).stdout;
}

function specOf([hostName, service]: [string, Service]): ContainerSpec {
  const volumes = (service.volumes ?? []).map((text) => text.split(':'));
  const mounts = volumes.map(
    ([source = '', path = '']) =>
      [path, source.startsWith('.') ? volume(source) : namedVolume(source, path)] as const,
  );
  const check = service.healthcheck?.test;
  const [form, ...words] = typeof check === 'string' ? ['CMD-SHELL', check] : (check ?? []);
  return {
    hostName,
    command: service.entrypoint,
    args: service.command,
    user: service.user,
    env: service.environment ?? {},
    mounts: Object.fromEntries(mounts),
    readOnlyMounts: volumes.flatMap(([, path = '', access]) => (access === 'ro' ? path : [])),
    healthCheck: form === undefined ? undefined : [...(form === 'CMD' ? [] : ['/bin/sh', '-c']), ...words],
  };
}
