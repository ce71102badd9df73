/** Stands in for the kubelet: runs the pods that the controller created and the scheduler placed. */
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../../harness/wait.ts';
import { type Container, type ContainerSpec, volume } from '../containers.ts';
import { NAME } from './charts.ts';
import { API_PORT, type ControlPlane } from './control-plane.ts';
import type { Pod, PodContainer, Strings, VolumeSource } from './resources.ts';

/** The test's own address on the pods' network. */
export const API_SERVICE_HOST = '10.77.0.254';
const TIMEOUT = { timeoutMs: 20_000, intervalMs: 100 };

/** The successive pods of one StatefulSet ordinal. */
export class PodRunner {
  readonly container: Container;
  readonly ordinal: number;
  readonly #api: ControlPlane;
  readonly #path: string;
  #volumeCount = 0;

  constructor(api: ControlPlane, container: Container, ordinal: number) {
    this.container = container;
    this.ordinal = ordinal;
    this.#api = api;
    this.#path = `pods/${NAME}-${ordinal}`;
  }

  /** Returns the current pod, once it is scheduled. */
  pod(): Promise<Pod> {
    return this.#waitUntil('is scheduled', ({ spec }) => spec.nodeName !== undefined);
  }

  /**
   * Runs the init container and the broker, and reports the pod as ready once its probes pass.
   * @throws Error with the container's output if it fails
   */
  async start(): Promise<void> {
    const pod = await this.pod();
    for (const init of pod.spec.initContainers ?? []) {
      this.container.start(await this.#containerSpec(pod, init));
      if ((await this.container.exited) !== 0) throw new Error(this.container.output);
    }
    const [broker] = pod.spec.containers;
    const readinessPath = broker.readinessProbe.httpGet.path;
    this.container.start({ ...(await this.#containerSpec(pod, broker)), readinessPath });
    await this.container.waitUntilReady();
    assert.ok(await this.container.probe(broker.livenessProbe.httpGet.path));
    await this.reportReady();
  }

  async reportReady(): Promise<void> {
    await this.pod();
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    await this.#api.request('PATCH', `${this.#path}/status`, { status });
  }

  /** Waits until Kubernetes deletes the pod, runs its hook and stops it. Returns the hook's output. */
  async terminate(expectedExitCode = 0): Promise<string> {
    const { spec } = await this.#waitUntil(
      'is terminating',
      ({ metadata }) => metadata.deletionTimestamp !== undefined,
    );
    const hook = this.container.isRunning ? spec.containers[0].lifecycle?.preStop.exec.command : undefined;
    const result = hook && (await this.container.exec(hook, { timeoutMs: 60_000, expectCodes: 'any' }));
    assert.equal(await this.container.stop(), expectedExitCode, this.container.output);
    await this.#api.request('DELETE', `${this.#path}?gracePeriodSeconds=0`);
    return result ? result.stderr + result.stdout : '';
  }

  /** Requests a service account token that is bound to the pod. */
  async token(): Promise<string> {
    const { metadata, spec } = await this.pod();
    const path = `serviceaccounts/${spec.serviceAccountName}/token`;
    const request = { spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: metadata.name } } };
    return (await this.#api.request<{ status: { token: string } }>('POST', path, request)).status.token;
  }

  #waitUntil(description: string, condition: (pod: Pod) => boolean): Promise<Pod> {
    const probe = async (): Promise<Pod | null> => {
      const pod = await this.#api.request<Pod>('GET', this.#path);
      return condition(pod) ? pod : null;
    };
    return eventually(`${this.#path} ${description}`, probe, TIMEOUT);
  }

  async #containerSpec(pod: Pod, container: PodContainer): Promise<ContainerSpec> {
    const fields: Record<string, string | undefined> = {
      'metadata.name': pod.metadata.name,
      'spec.nodeName': pod.spec.nodeName,
      'status.podIP': `10.77.0.${this.ordinal + 1}`,
    };
    const unescape = (text: string): string => text.replaceAll('$$', '$');
    const env: Record<string, string> = {
      KUBERNETES_SERVICE_HOST: API_SERVICE_HOST,
      KUBERNETES_SERVICE_PORT: String(API_PORT),
    };
    for (const { name, value, valueFrom } of container.env)
      env[name] = unescape(value ?? fields[valueFrom?.fieldRef.fieldPath ?? ''] ?? assert.fail(name));
    const mounts: Record<string, string> = {};
    for (const { name, mountPath } of container.volumeMounts)
      mounts[mountPath] = await this.#volume(pod, name);
    return {
      hostName: this.container.spec.hostName,
      command: [...container.command, ...(container.args ?? [])].map(unescape),
      env,
      mounts,
      readOnlyMounts: container.volumeMounts
        .filter(({ readOnly }) => readOnly)
        .map(({ mountPath }) => mountPath),
      user: `${pod.spec.securityContext.runAsUser}:${pod.spec.securityContext.runAsGroup}`,
      readOnlyRoot: container.securityContext.readOnlyRootFilesystem,
      noNewPrivileges: !container.securityContext.allowPrivilegeEscalation,
    };
  }

  async #volume({ metadata, spec }: Pod, name: string): Promise<string> {
    const source = spec.volumes.find((each) => each.name === name) ?? assert.fail(name);
    if (source.emptyDir !== undefined) return volume(`${metadata.uid}-${name}`);
    const claim = source.persistentVolumeClaim?.claimName;
    if (claim !== undefined)
      return volume((await this.#api.request('GET', `persistentvolumeclaims/${claim}`)).metadata.uid);
    // As with the kubelet, the files are symbolic links into a hidden directory.
    const directory = volume(`${metadata.uid}-${this.#volumeCount++}`);
    mkdirSync(join(directory, '..data'));
    for (const part of source.projected?.sources ?? [source])
      for (const [file, content] of Object.entries(await this.#files(part))) {
        writeFileSync(
          join(directory, '..data', file),
          content,
          part.secret === undefined ? 'utf8' : 'base64',
        );
        symlinkSync(join('..data', file), join(directory, file));
      }
    return directory;
  }

  async #files({ secret, configMap, serviceAccountToken }: VolumeSource): Promise<Strings> {
    if (serviceAccountToken !== undefined) return { [serviceAccountToken.path]: await this.token() };
    const path = secret === undefined ? `configmaps/${configMap?.name}` : `secrets/${secret.secretName}`;
    return (await this.#api.request('GET', path)).data;
  }
}
