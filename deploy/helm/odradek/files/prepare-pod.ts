/**
 * The init container. It resolves what is unknown when the chart is rendered (the rack, the external address
 * and the passwords) into shell variables for the broker container, which has no Kubernetes credentials.
 */
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { isIP, isIPv6 } from 'node:net';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

/** Rendered by the template `odradek.prepareSettings`. */
interface Settings {
  readonly rackLabel?: string;
  readonly external?: ExternalSettings;
  readonly sasl?: SaslSettings;
}

interface ExternalSettings {
  readonly type: 'NodePort' | 'LoadBalancer';
  /** The API path of the broker's Service, without the node ID at its end. */
  readonly servicePath: string;
  /** Empty if it must be looked up. */
  readonly host: string;
  /** 0 if Kubernetes allocates the ports. */
  readonly bootstrapNodePort: number;
  readonly certificatePath?: string;
}

interface SaslSettings {
  readonly hasUsers: boolean;
  readonly adminProperties: Readonly<Record<string, string>>;
}

interface KubernetesNode {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
  readonly status: { readonly addresses?: readonly { type: string; address: string }[] };
}

interface Service {
  readonly spec: { readonly ports: readonly [{ nodePort: number }] };
  readonly status: { readonly loadBalancer: { ingress?: readonly { hostname?: string; ip?: string }[] } };
}

const API_CREDENTIALS = '/mnt/api';
const SYSTEM_SECRET = '/mnt/system-users';
const USERS_SECRET = '/mnt/users';
const OUTPUT = '/mnt/pod';
const LOAD_BALANCER_PORT = 9095;
const REQUEST_TIMEOUT_MS = 30_000;
/** After this the container fails, and the kubelet restarts it. */
const MAX_LOAD_BALANCER_WAIT_MS = 300_000;
const POLL_INTERVAL_MS = 1_000;

const { POD_NAME = '', NODE_NAME = '', SETTINGS = '' } = process.env;
const NODE_ID = POD_NAME.slice(POD_NAME.lastIndexOf('-') + 1);

try {
  await preparePod(JSON.parse(SETTINGS) as Settings);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}

async function preparePod({ rackLabel, external, sasl }: Settings): Promise<void> {
  const variables = sasl === undefined ? {} : prepareSasl(sasl);
  if (rackLabel !== undefined) variables['KAFKA_BROKER_RACK'] = await rack(rackLabel);
  if (external !== undefined) variables['EXTERNAL_ADDRESS'] = await externalAddress(external);
  writeLines(
    'env',
    Object.entries(variables).map(([name, value]) => `${name}='${value.replaceAll("'", "'\\''")}'`),
  );
}

async function rack(label: string): Promise<string> {
  const value = (await getNode()).metadata.labels?.[label];
  if (!value) throw new Error(`Node ${NODE_NAME} has no label ${label}; add it or change racks.topologyKey`);
  return value;
}

async function externalAddress(external: ExternalSettings): Promise<string> {
  const servicePath = external.servicePath + NODE_ID;
  const isNodePort = external.type === 'NodePort';
  const host =
    external.host.replaceAll('{id}', NODE_ID) ||
    (await (isNodePort ? nodeAddress() : loadBalancerAddress(servicePath)));
  if (external.certificatePath !== undefined) checkCertificate(external.certificatePath, host);
  const port = isNodePort ? await nodePort(external.bootstrapNodePort, servicePath) : LOAD_BALANCER_PORT;
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

async function nodeAddress(): Promise<string> {
  const { addresses = [] } = (await getNode()).status;
  const found =
    addresses.find(({ type }) => type === 'ExternalIP') ??
    addresses.find(({ type }) => type === 'InternalIP');
  if (found === undefined) throw new Error(`Node ${NODE_NAME} has no IP address; set external.host`);
  return found.address;
}

async function nodePort(bootstrapPort: number, servicePath: string): Promise<number> {
  if (bootstrapPort !== 0) return bootstrapPort + 1 + Number(NODE_ID);
  return (await getResource<Service>(servicePath)).spec.ports[0].nodePort;
}

async function loadBalancerAddress(servicePath: string): Promise<string> {
  for (let waitedMs = 0; waitedMs < MAX_LOAD_BALANCER_WAIT_MS; waitedMs += POLL_INTERVAL_MS) {
    const [ingress] = (await getResource<Service>(servicePath)).status.loadBalancer.ingress ?? [];
    const address = ingress?.hostname ?? ingress?.ip;
    if (address !== undefined) return address;
    if (waitedMs === 0) process.stderr.write(`Waiting for the load balancer of ${servicePath}\n`);
    await sleep(POLL_INTERVAL_MS);
  }
  throw new Error(`${servicePath} has no load balancer address; check its events, or set external.host`);
}

function checkCertificate(path: string, host: string): void {
  const certificate = new X509Certificate(readFileSync(path));
  if ((isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) === undefined)
    throw new Error(
      `The certificate in tls.secretName does not cover ${host} (external.host); add that name`,
    );
}

function getNode(): Promise<KubernetesNode> {
  return getResource(`nodes/${NODE_NAME}`);
}

async function getResource<Resource>(path: string): Promise<Resource> {
  const options = {
    host: process.env['KUBERNETES_SERVICE_HOST'],
    port: process.env['KUBERNETES_SERVICE_PORT'],
    path: `/api/v1/${path}`,
    ca: readFileSync(`${API_CREDENTIALS}/ca.crt`),
    // The cluster's CA may be an intermediate.
    allowPartialTrustChain: true,
    headers: { authorization: `Bearer ${readFileSync(`${API_CREDENTIALS}/token`, 'utf8')}` },
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  };
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(options, resolve).on('error', reject);
    });
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}: ${body}`);
    return JSON.parse(body) as Resource;
  } catch (cause) {
    throw new Error(`Cannot get ${path} from the Kubernetes API: ${(cause as Error).message}`, { cause });
  }
}

/** Writes the client properties of `admin` and `node`, and returns the JAAS variables of the listeners. */
function prepareSasl({ hasUsers, adminProperties }: SaslSettings): Record<string, string> {
  const nodePassword = readPassword(SYSTEM_SECRET, 'node');
  const adminPassword = readPassword(SYSTEM_SECRET, 'admin');
  const users: Record<string, string> = { user_admin: adminPassword };
  // The kubelet's own entries in a Secret volume start with two dots.
  for (const name of hasUsers ? readdirSync(USERS_SECRET).filter((each) => !each.startsWith('..')) : []) {
    if (name === 'node' || name === 'admin')
      throw new Error(`The user name ${name} is reserved; remove it from the Secret in sasl.usersSecretName`);
    users[`user_${name}`] = readPassword(USERS_SECRET, name);
  }
  for (const [username, password] of Object.entries({ admin: adminPassword, node: nodePassword }))
    writeLines(`${username}.properties`, [
      ...Object.entries(adminProperties).map(([name, value]) => `${name}=${value.replace('{id}', NODE_ID)}`),
      `sasl.jaas.config=${escapeProperty(plainLoginModule({ username, password }))}`,
    ]);
  return {
    CLIENT_JAAS: plainLoginModule(users),
    NODE_JAAS: plainLoginModule({ username: 'node', password: nodePassword, user_node: nodePassword }),
  };
}

/** Ignores a final newline, which a Secret created with `--from-file` usually has. */
function readPassword(directory: string, user: string): string {
  const password = readFileSync(`${directory}/${user}`, 'utf8').replace(/\r?\n$/, '');
  if (!/^[^\p{Cc}\ufffd]+$/u.test(password))
    throw new Error(`The password of user ${user} must be one non-empty line of UTF-8 text`);
  return password;
}

function plainLoginModule(options: Readonly<Record<string, string>>): string {
  // Escaping the brace keeps config providers from expanding a ${...} in a password.
  const pairs = Object.entries(options).map(
    ([name, value]) => `${name}="${value.replace(/["\\{]/g, '\\$&')}"`,
  );
  return `org.apache.kafka.common.security.plain.PlainLoginModule required ${pairs.join(' ')};`;
}

function escapeProperty(value: string): string {
  return value.replace(/\\|[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function writeLines(name: string, lines: readonly string[]): void {
  writeFileSync(`${OUTPUT}/${name}`, `${lines.join('\n')}\n`, { mode: 0o600 });
}
