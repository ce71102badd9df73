/** The gateway's composition root. */
import { BrokerError, HttpListenError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { limitRepeats } from '../base/repeat-limiter.ts';
import { formatAddress, isWildcard } from '../config/endpoints.ts';
import { isLoopback } from '../config/validation/unauthenticated-listeners.ts';
import { startWebServer } from '../io/node/web-server.ts';
import type { TlsReport } from '../io/tls.ts';
import { RegistryClient } from '../schema/registry-client.ts';
import { providerSources } from '../io/process/provider-sources.ts';
import { clientSecurity } from '../security/client-security.ts';
import { ROUTES } from './api/routes.ts';
import { AccessControl, formatAuthorization, type Identity } from './auth/access-control.ts';
import { Authenticator, clientOptionsFor } from './auth/authenticator.ts';
import type { GatewayPorts } from './auth/caller.ts';
import { AuthorizingRegistryClient } from './auth/registry-acls.ts';
import type { BindAddress, ExternalRegistryConfig, GatewayConfig, GatewayUrls } from './config.ts';
import { contextOfUrl, httpRegistryTransport } from './http-registry-transport.ts';
import { ByteBudget } from './http/byte-budget.ts';
import { createConsoleApp } from './http/console-app.ts';
import { type App, serveApp } from './http/exchange.ts';
import { createRegistryApp } from './http/registry-app.ts';
import { RequestGuard } from './http/request-guard.ts';
import { AccessControl as RegistryAccessControl } from './registry/access.ts';
import { startRegistry } from './registry/registry.ts';
import type { RegistryService } from './registry/service.ts';
import { Lifetime } from './registry/store/lifetime.ts';
import type { Workers } from './workers/tasks.ts';
import { POOL_LIMITS, WorkerPool } from './workers/worker-pool.ts';

/** Rate limit for log lines that clients can trigger. */
const LOG_LIMIT = { maxPerInterval: 20, intervalMs: 10_000 };

export interface Gateway {
  readonly urls: GatewayUrls;
  close(): Promise<void>;
}

/**
 * Starts the configured servers. It does not wait for the cluster.
 * @param workerScript replaces the entry point of the workers
 * @throws BrokerError if a port is in use or a setting is invalid
 */
export async function startGateway(
  config: GatewayConfig,
  ports: GatewayPorts,
  baseLogger: Logger,
  workerScript?: string,
): Promise<Gateway> {
  const { logger } = limitRepeats(baseLogger, { ...LOG_LIMIT, monotonicMs: () => ports.clock.monotonicMs() });
  const report: TlsReport = (level, message, fields) => logger[level](message, fields);
  const access = new AccessControl(new Authenticator(config.access, ports, report), ports, logger);
  const lifetime = new Lifetime(ports.clock);
  const workers: Workers = new WorkerPool({
    ...POOL_LIMITS,
    script: workerScript,
    clock: ports.clock,
    logger,
  });
  const resources: { close(): unknown }[] = [access, lifetime, workers];
  const close = async (): Promise<void> => {
    for (const resource of resources.splice(0).reverse()) await resource.close();
  };
  const guard = new RequestGuard([
    ...config.allowedHosts,
    config.console?.host ?? '',
    config.registry?.host ?? '',
  ]);
  const budget = new ByteBudget(ports.clock);
  const listen = async (name: string, address: BindAddress, app: App): Promise<string> => {
    const handle = serveApp(app, budget, ports.clock);
    const server = await startWebServer({ ...address, keyStore: config.keyStore, report, handle }).catch(
      (error: unknown) => Promise.reject(explainListenError(error, name, address)),
    );
    resources.push(server);
    warnIfExposed(config, name, address, logger);
    const host = isWildcard(address.host) ? 'localhost' : address.host;
    return `${config.keyStore === null ? 'http' : 'https'}://${formatAddress({ host, port: server.port })}`;
  };
  try {
    const urls: { -readonly [Name in keyof GatewayUrls]: string | null } = {
      console: null,
      schemaRegistry: null,
    };
    let registryFor = config.externalRegistry && externalRegistryClients(config.externalRegistry, lifetime);
    if (config.registry !== null) {
      const { store, topic, readOnly, registerOnly = false } = config.registry;
      const security = clientSecurity(ports, store.properties, report, providerSources());
      const clientOptions = { ...clientOptionsFor(store, security), clientId: 'odradek-schema-registry' };
      const registryOptions = { ports, clientOptions, topic, readOnly, registerOnly, workers, logger };
      const registry = startRegistry(registryOptions);
      resources.push(registry);
      registryFor = (identity) => localRegistryClient(registry, identity);
      const app = createRegistryApp({ registry, access, guard, logger });
      urls.schemaRegistry = await listen('schema registry', config.registry, app);
    }
    if (config.console !== null) {
      const options = { routes: ROUTES, access, guard, registryFor, workers, secrets: ports.secrets, logger };
      const app = createConsoleApp({ ...options, config: config.console, gatewayConfig: config });
      urls.console = `${await listen('console', config.console, app)}${config.console.pathPrefix}/`;
    }
    return { urls, close };
  } catch (error) {
    await close();
    throw error;
  }
}

function localRegistryClient(registry: RegistryService, { caller }: Identity): RegistryClient {
  const headers = { 'content-type': 'application/json' };
  return new RegistryClient(async (method, path, body) => {
    const init = { method, headers, body: body ?? null };
    const request = new Request(`http://localhost${path}`, init);
    const response = await registry.handle(request, caller);
    return { status: response.status, body: await response.text() };
  });
}

function externalRegistryClients(
  { url, authorization, inheritsCredentials, ca }: ExternalRegistryConfig,
  lifetime: Lifetime,
): (identity: Identity) => RegistryClient {
  const shared = httpRegistryTransport({ url, authorization, ca });
  const context = contextOfUrl(url);
  if (inheritsCredentials) {
    // Credentials in the URL would apply to every user who signed in with a certificate.
    const bareUrl = Object.assign(new URL(url), { username: '', password: '' }).href;
    return ({ credentials }) =>
      new RegistryClient(
        httpRegistryTransport({ url: bareUrl, authorization: formatAuthorization(credentials), ca }),
        context,
      );
  }
  const acls = new RegistryAccessControl(lifetime);
  return ({ caller, credentials }) =>
    credentials === null
      ? new RegistryClient(shared, context)
      : new AuthorizingRegistryClient(shared, acls, caller, context);
}

function explainListenError(error: unknown, name: string, address: BindAddress): unknown {
  if (!(error instanceof BrokerError) || error.code !== 'LISTEN_FAILED') return error;
  const reason = error.message === 'EADDRINUSE' ? 'the port is in use; choose another one' : error.message;
  return new HttpListenError(`Cannot serve the ${name} on ${formatAddress(address)}: ${reason}`);
}

function warnIfExposed(config: GatewayConfig, server: string, { host }: BindAddress, logger: Logger): void {
  if (isLoopback(host)) return;
  if ('anonymous' in config.access)
    logger.warn('HTTP server accepts unauthenticated requests from other machines', {
      event: 'gateway.unauthenticated',
      server,
      host,
    });
  else if (config.keyStore === null)
    logger.warn('HTTP server receives credentials from other machines without TLS', {
      event: 'gateway.unencrypted',
      server,
      host,
    });
}
