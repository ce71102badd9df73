/** Creates a schema registry client from options, client properties and the environment. */
import { JaasError, parseJaasEntry } from '../../config/sources/jaas-parser.ts';
import { resolveProperties } from '../../config/sources/providers.ts';
import { checkClientVariables } from '../../config/validation/unresolved-variables.ts';
import { isLoopback } from '../../config/validation/unauthenticated-listeners.ts';
import { contextOfUrl, httpRegistryTransport } from '../../gateway/http-registry-transport.ts';
import { NodeClock } from '../../io/node/clock.ts';
import { UNTRUSTED_CODES } from '../../io/node/tls/handshake-errors.ts';
import { environment } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { RegistryClient, RegistryError, type RegistryTransport } from '../../schema/registry-client.ts';
import { parseTimeoutMs, UsageError } from '../command-options.ts';
import { type ClientProperties, readClientProperties } from '../profile/client-properties.ts';
import { resolveConnectionProperties } from '../profile/connection.ts';
import { resolveClientProperties } from '../profile/property-names.ts';
import { ProfileStore } from '../profile/profile-store.ts';
import type { DefaultRegistry } from './default-registry.ts';
import { DEFAULT_REGISTRY_URL, NO_REGISTRY, type RegistryFlags } from './registry-options.ts';
import { REGISTRY_CA_PROPERTY, registryCa } from './registry-trust.ts';

const URL_PROPERTY = 'schema.registry.url';
const URL_ENV_VAR = 'ODRADEK_SCHEMA_REGISTRY_URL';
const CREDENTIALS_SOURCE = 'basic.auth.credentials.source';
const USER_INFO = 'basic.auth.user.info';

/**
 * Sends no request. The URL may be a comma-separated list, whose entries are tried in order.
 * @throws BrokerError if the options or properties are invalid
 */
export function connectRegistry(
  flags: RegistryFlags,
  { url: defaultUrl = DEFAULT_REGISTRY_URL, optionalAddress }: Partial<DefaultRegistry> = {},
): RegistryClient {
  const { urls, properties } = resolveRegistry(flags);
  if (urls === NO_REGISTRY)
    return new RegistryClient(() =>
      Promise.reject(
        new RegistryError(503, 503, 'No schema registry is configured; use --schema-registry-url'),
      ),
    );
  if (urls === null) requireLocalCluster(flags);
  const timeoutMs = parseTimeoutMs(flags);
  const authorization = authorizationOf(properties);
  const transports = (urls ?? defaultUrl)
    .split(',')
    .map((url) => httpRegistryTransport({ url: url.trim(), authorization, ca: registryCa(url, properties) }));
  const send: RegistryTransport = async (method, path, body) => {
    const response = await withTimeout(sendToFirstReachable(transports, [method, path, body]), timeoutMs);
    if (response.status !== 401) return response;
    const hint = `set the client property ${USER_INFO}=USER:PASSWORD or ${CREDENTIALS_SOURCE}=SASL_INHERIT`;
    const problem =
      authorization === undefined ? `requires credentials; ${hint}` : 'rejected the credentials';
    throw new RegistryError(401, 401, `The schema registry ${problem}`);
  };
  if (urls !== null) return new RegistryClient(send, contextOfUrls(urls));
  let requireSameCluster: (() => Promise<void>) | undefined;
  return new RegistryClient(async (...request) => {
    const { sameClusterCheck } = await import('./default-registry.ts');
    requireSameCluster ??= sameClusterCheck(send, flags, { url: defaultUrl, optionalAddress });
    await requireSameCluster();
    return await send(...request);
  });
}

function contextOfUrls(urls: string): string {
  const [context = '', other] = new Set(urls.split(',').map(contextOfUrl));
  if (other === undefined) return context;
  throw new UsageError(`the schema registry URLs select different contexts, "${context}" and "${other}"`);
}

/** Returns the URLs that the user has named, `NO_REGISTRY`, or null if the default applies. */
export function registrySetting(flags: RegistryFlags): string | null {
  return resolveRegistry(flags).urls;
}

/**
 * Follows the order of `resolveConnection`. The current profile's credentials are used only with its own URL,
 * and its URL only with its own cluster, because another registry has other schemas under the same IDs.
 */
function resolveRegistry(flags: RegistryFlags): {
  readonly urls: string | null;
  readonly properties: ClientProperties;
} {
  const { commandConfig, profile } = flags;
  if (commandConfig !== undefined && profile !== undefined)
    throw new UsageError('--profile and --command-config are mutually exclusive; specify only one');
  const inline = [...(flags.property ?? []), ...(flags.registryProperty ?? [])];
  const withInline = (base: ClientProperties): ClientProperties => {
    const properties = resolveClientProperties(base, inline);
    const isUsed = (name: string) =>
      name === URL_PROPERTY
        ? flags.schemaRegistryUrl === undefined
        : flags.schemaRegistryUrl !== NO_REGISTRY && /^(schema\.registry|(basic|bearer)\.auth)\./.test(name);
    checkClientVariables({ properties, origin: 'client properties' }, providerSources(), isUsed);
    return resolveProperties(properties, providerSources());
  };
  const profiles = new ProfileStore();
  const named = profile === undefined ? new Map<string, string>() : profiles.read(profile);
  const explicit = withInline(
    commandConfig === undefined ? named : readClientProperties('--command-config', commandConfig),
  );
  const urls = flags.schemaRegistryUrl ?? (explicit.get(URL_PROPERTY) || environment()[URL_ENV_VAR] || null);
  if (urls !== null) return { urls, properties: explicit };
  const selectsCluster =
    (commandConfig ?? profile ?? flags.bootstrapServer ?? explicit.get('bootstrap.servers')) !== undefined ||
    Boolean(environment()['ODRADEK_BOOTSTRAP_SERVERS']);
  const currentName = selectsCluster ? null : profiles.current();
  const current = currentName === null ? explicit : withInline(profiles.read(currentName));
  const fromProfile = current.get(URL_PROPERTY);
  return fromProfile ? { urls: fromProfile, properties: current } : { urls: null, properties: explicit };
}

/** A local registry's IDs mean nothing on a remote cluster, and it must not get that cluster's password. */
function requireLocalCluster(flags: RegistryFlags): void {
  const remote = findRemoteAddress(flags);
  if (remote === undefined) return;
  throw new UsageError(
    `no schema registry is configured for the cluster at ${remote}; use --schema-registry-url, or set ` +
      `${URL_PROPERTY} in its profile`,
  );
}

function findRemoteAddress(flags: RegistryFlags): string | undefined {
  return resolveConnectionProperties(flags).bootstrap.find(
    (address) => !isLoopback(address.replaceAll(/^\[|\]?:\d+$/g, '')),
  );
}

/** Returns undefined if there are no credentials, or if they are part of the URL. */
export function authorizationOf(properties: ClientProperties): string | undefined {
  const get = (name: string): string | undefined =>
    properties.get(name) || properties.get(`schema.registry.${name}`) || undefined;
  const token = get('bearer.auth.token');
  if (token !== undefined) return `Bearer ${token}`;
  const userInfo = get(USER_INFO);
  const source = get(CREDENTIALS_SOURCE)?.toUpperCase() ?? (userInfo === undefined ? 'URL' : 'USER_INFO');
  if (source === 'URL') return undefined;
  if (source !== 'USER_INFO' && source !== 'SASL_INHERIT')
    throw new UsageError(`invalid ${CREDENTIALS_SOURCE}: expected URL, USER_INFO or SASL_INHERIT`);
  const credentials = source === 'USER_INFO' ? userInfo : saslCredentials(properties);
  if (credentials?.includes(':') !== true)
    throw new UsageError(`invalid ${USER_INFO}: expected USER:PASSWORD`);
  return `Basic ${Buffer.from(credentials).toString('base64')}`;
}

function saslCredentials(properties: ClientProperties): string {
  try {
    const { options } = parseJaasEntry(properties.get('sasl.jaas.config') ?? '');
    if (options.has('username') && options.has('password'))
      return `${options.get('username')}:${options.get('password')}`;
  } catch (error) {
    if (!(error instanceof JaasError)) throw error;
  }
  throw new UsageError('SASL_INHERIT requires a valid sasl.jaas.config with a username and a password');
}

async function sendToFirstReachable(
  transports: readonly RegistryTransport[],
  request: Parameters<RegistryTransport>,
): ReturnType<RegistryTransport> {
  const problems: RegistryError[] = [];
  for (const transport of transports) {
    try {
      return await transport(...request);
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      problems.push(error);
    }
  }
  const messages = problems.map(({ message }) => message);
  throw new RegistryError(503, 503, [...messages, adviceFor(problems)].join('; '));
}

function adviceFor(problems: readonly RegistryError[]): string {
  const codes = problems.map(({ cause }) => (cause as NodeJS.ErrnoException | undefined)?.code ?? '');
  if (codes.some((code) => UNTRUSTED_CODES.has(code)))
    return `set the client property ${REGISTRY_CA_PROPERTY} to the PEM file of its CA`;
  const advice = 'use --schema-registry-url to select another registry';
  return codes.includes('ECONNRESET') ? `${advice}, or its https:// address` : advice;
}

function withTimeout<T>(response: Promise<T>, timeoutMs: number): Promise<T> {
  const clock = new NodeClock();
  return new Promise((resolve, reject) => {
    const timer = clock.schedule(clock.monotonicMs() + timeoutMs, () =>
      reject(new RegistryError(504, 504, `The schema registry did not respond within ${timeoutMs} ms`)),
    );
    void response.then(resolve, reject).finally(() => clock.cancel(timer));
  });
}
