/** A real Kubernetes control plane. It uses fixed loopback ports, so it needs a private network namespace. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setDefaultCACertificates } from 'node:tls';
import { ROOT_DIRECTORY } from '../../../harness/environment.ts';
import { run } from '../../../harness/run.ts';
import { certificateFor, testCa } from '../../../harness/security/tls.ts';
import { eventually } from '../../../harness/wait.ts';
import { NAMESPACE } from './charts.ts';
import type { Resource } from './resources.ts';

export const CONTROL_PLANE_TOOLS = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubectl',
  'helm',
];
export const API_PORT = 6443;

const API_URL = `https://127.0.0.1:${API_PORT}`;
const ETCD_URL = 'http://127.0.0.1:2379';
const TIMEOUT = { timeoutMs: 30_000 };
const MAX_LOG_TAIL_LENGTH = 2_000;
const CONTROLLERS =
  'statefulset,garbagecollector,serviceaccount,root-ca-cert-publisher,persistentvolume-binder';
/** Disables the scheduler's default spreading, which would hide a missing constraint. */
const SCHEDULER_CONFIG = {
  apiVersion: 'kubescheduler.config.k8s.io/v1',
  kind: 'KubeSchedulerConfiguration',
  clientConnection: { kubeconfig: 'kubeconfig' },
  profiles: [{ pluginConfig: [{ name: 'PodTopologySpread', args: { defaultingType: 'List' } }] }],
};

export class ControlPlane {
  readonly #directory: string;
  readonly #token = randomUUID();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** @param serviceAddress the address by which pods reach the API server */
  async start(t: TestContext, serviceAddress: string): Promise<void> {
    this.#writeFiles(serviceAddress);
    setDefaultCACertificates([testCa.certificate]);
    this.#spawn(t, 'etcd', [
      `--listen-client-urls=${ETCD_URL}`,
      `--advertise-client-urls=${ETCD_URL}`,
      '--unsafe-no-fsync',
    ]);
    this.#spawn(t, 'kube-apiserver', [
      `--etcd-servers=${ETCD_URL}`,
      '--bind-address=127.0.0.1',
      `--secure-port=${API_PORT}`,
      `--advertise-address=${serviceAddress}`,
      '--service-cluster-ip-range=10.96.0.0/24',
      '--tls-cert-file=server.crt',
      '--tls-private-key-file=server.key',
      '--token-auth-file=tokens.csv',
      '--authorization-mode=RBAC',
      `--service-account-issuer=${API_URL}`,
      '--service-account-key-file=server.key',
      '--service-account-signing-key-file=server.key',
      // No kubelet reports the nodes as ready.
      '--disable-admission-plugins=TaintNodesByCondition',
    ]);
    await eventually('the API server is ready', async () => (await fetch(`${API_URL}/readyz`)).ok, {
      ...TIMEOUT,
      intervalMs: 200,
    });
    const common = ['--kubeconfig=kubeconfig', '--leader-elect=false', '--secure-port=0'];
    this.#spawn(t, 'kube-controller-manager', [
      ...common,
      `--controllers=${CONTROLLERS}`,
      '--root-ca-file=ca.crt',
    ]);
    this.#spawn(t, 'kube-scheduler', [...common, '--config=scheduler.json']);
  }

  /** @param path absolute, or relative to the namespace in the core API */
  async request<Result = Resource>(
    method: string,
    path: string,
    body?: object,
    token: string = this.#token,
  ): Promise<Result> {
    const response = await fetch(new URL(path, `${API_URL}/api/v1/namespaces/${NAMESPACE}/`), {
      method,
      headers: {
        authorization: `Bearer ${token}`,
        'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return (await response.json()) as Result;
  }

  /** Runs a command with this control plane's kubeconfig, and returns its output. */
  async run(tool: string, args: readonly string[], input = ''): Promise<string> {
    const env = { KUBECONFIG: join(this.#directory, 'kubeconfig'), HOME: this.#directory };
    return (await run(tool, args, { ...TIMEOUT, env, input, cwd: ROOT_DIRECTORY })).stdout;
  }

  #writeFiles(serviceAddress: string): void {
    const { key, certificate } = certificateFor('kube-apiserver', ['127.0.0.1', serviceAddress]);
    const name = 'test';
    const files = {
      'server.key': key,
      'server.crt': certificate,
      'ca.crt': testCa.certificate,
      'tokens.csv': `${this.#token},admin,admin,system:masters`,
      'scheduler.json': JSON.stringify(SCHEDULER_CONFIG),
      kubeconfig: JSON.stringify({
        clusters: [{ name, cluster: { server: API_URL, 'certificate-authority': 'ca.crt' } }],
        users: [{ name, user: { token: this.#token } }],
        contexts: [{ name, context: { cluster: name, user: name, namespace: NAMESPACE } }],
        'current-context': name,
      }),
    };
    for (const [file, text] of Object.entries(files))
      writeFileSync(join(this.#directory, file), text, { mode: 0o600 });
  }

  #spawn(t: TestContext, command: string, args: readonly string[]): void {
    const child = spawn(command, args, { cwd: this.#directory, stdio: ['ignore', 'ignore', 'pipe'] });
    let logTail = '';
    child.stderr.on('data', (chunk: Buffer) => {
      logTail = (logTail + chunk.toString()).slice(-MAX_LOG_TAIL_LENGTH);
    });
    const closed = once(child, 'close').then(() => {
      if (!child.killed) throw new Error(`${command} exited:\n${logTail}`);
    });
    t.after(() => {
      child.kill('SIGKILL');
      return closed;
    });
  }
}
