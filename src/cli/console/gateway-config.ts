/** Converts the options of `odradek console` to the gateway's configuration. */
import { rereadProperties, resolveProperties } from '../../config/sources/providers.ts';
import { pathPrefix } from '../../config/validation/value-rules.ts';
import type { ExternalRegistryConfig, GatewayConfig } from '../../gateway/config.ts';
import { accessFromProperties } from '../../gateway/host/cluster-access.ts';
import { keyStoreFile } from '../../gateway/host/node-gateway-config.ts';
import { environment } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import type { ClientProperties } from '../profile/client-properties.ts';
import { resolveConnectionProperties } from '../profile/connection.ts';
import { authorizationOf } from '../schemas/registry-connection.ts';
import { NO_REGISTRY } from '../schemas/registry-options.ts';
import { registryCa } from '../schemas/registry-trust.ts';
import type { ConsoleFlags } from './flags.ts';

const MAX_PORT = 65_535;
const DEFAULT_REGISTRY_PORT = '8081';

/** @throws UsageError or BrokerError if the options or the client properties are invalid */
export function consoleGatewayConfig(flags: ConsoleFlags): GatewayConfig {
  const { host, readOnly = false, schemaRegistryPort, tlsKeystore } = flags;
  const runsRegistry = flags.schemaRegistry === true || schemaRegistryPort !== undefined;
  if (runsRegistry && flags.schemaRegistryUrl !== undefined)
    throw new UsageError(
      '--schema-registry and --schema-registry-url are mutually exclusive; specify only one',
    );
  if (host.trim() === '') throw new UsageError('--host must not be empty; use 0.0.0.0 for all addresses');
  if (!pathPrefix.accepts(flags.pathPrefix))
    throw new UsageError(`--path-prefix is not valid; allowed: ${pathPrefix.allowed}`);
  const { bootstrap, source } = resolveConnectionProperties(flags);
  const unresolved = source?.properties ?? new Map<string, string>();
  const resolved = resolveProperties(unresolved, providerSources());
  const properties = new Map(resolved);
  // The gateway resolves TLS settings itself, so that it follows a renewed secret.
  for (const [name] of rereadProperties(unresolved, providerSources()))
    if (name.startsWith('ssl.')) properties.set(name, unresolved.get(name) ?? '');
  const store = { bootstrap, properties };
  const registryPort = schemaRegistryPort ?? DEFAULT_REGISTRY_PORT;
  const password = environment()['ODRADEK_TLS_KEYSTORE_PASSWORD'] ?? null;
  return {
    access: accessFromProperties(store),
    console: {
      host,
      port: parseInteger('--port', flags.port, 0, MAX_PORT),
      readOnly,
      pathPrefix: flags.pathPrefix,
    },
    registry: runsRegistry
      ? {
          host,
          port: parseInteger('--schema-registry-port', registryPort, 0, MAX_PORT),
          topic: flags.schemaRegistryTopic,
          store,
          readOnly,
        }
      : null,
    externalRegistry: runsRegistry ? null : externalRegistry(flags, resolved),
    keyStore: tlsKeystore === undefined ? null : keyStoreFile(tlsKeystore, password),
    allowedHosts: flags.allowedHosts?.split(',').map((name) => name.trim()) ?? [],
  };
}

function externalRegistry(flags: ConsoleFlags, properties: ClientProperties): ExternalRegistryConfig | null {
  const url = flags.schemaRegistryUrl ?? properties.get('schema.registry.url')?.split(',')[0]?.trim();
  if (url === undefined || url === NO_REGISTRY) return null;
  const inheritsCredentials = properties.get('basic.auth.credentials.source')?.trim() === 'SASL_INHERIT';
  return {
    url,
    authorization: inheritsCredentials ? undefined : authorizationOf(properties),
    inheritsCredentials,
    ca: registryCa(url, properties),
  };
}
