/** A node's TLS configuration, including dynamic updates. */
import type { Logger } from '../../base/logger.ts';
import { limitRepeats } from '../../base/repeat-limiter.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import type { SecurityProtocol } from '../../config/endpoints.ts';
import { isAllowedStorePath, isStoreLocationConfig } from '../../config/dynamic/keystore-paths.ts';
import { clientAuthOf } from '../../config/validation/client-certificates.ts';
import { Password } from '../../config/values.ts';
import type {
  TlsClient,
  TlsClientSettings,
  TlsServer,
  TlsServerSettings,
  TlsSettings,
  TlsEndpoint,
} from '../../io/tls.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import { ConfigResourceType, ConfigurationsImage } from '../../metadata/configs/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { type TlsReader, tlsSettings } from './tls-settings.ts';

const ACCEPT_STATIC_TLS = 'odradek.accept.static.tls';
const STATIC_TLS_REFUSAL =
  'The static TLS configuration may accept peers that the dynamic one rejects; restore the dynamic one, ' +
  `or set ${ACCEPT_STATIC_TLS}=true to start without it`;

/** Rate limit for repeated log messages about peers. */
const PEER_LOG_LIMIT = { maxPerInterval: 10, intervalMs: 10_000 };

/** Keyed by the startup configuration, which all components of a node share. */
const instances = new WeakMap<BrokerConfig, NodeTls>();

/** Returns the node's `NodeTls`, creating it on first use. */
export function nodeTls(config: BrokerConfig): NodeTls {
  let instance = instances.get(config);
  if (instance === undefined) instances.set(config, (instance = new NodeTls(config)));
  return instance;
}

export function isEncrypted(protocol: SecurityProtocol): boolean {
  return protocol === 'SSL' || protocol === 'SASL_SSL';
}

/**
 * Tracks the `ssl.*` settings, which can change at runtime. The network layer checks them, and the files that
 * they name, on every new connection.
 */
export class NodeTls implements MetadataPublisher {
  readonly #config: BrokerConfig;
  readonly #dynamic: DynamicBrokerConfigs;
  /** Keyed by side and listener name. An entry is added once the stores have been loaded. */
  readonly #validators = new Map<string, (next: BrokerConfig) => string | null>();
  /** Keyed by listener name. */
  readonly #certificateExpiries = new Map<string, () => number | null>();
  readonly #failedHandshakes = new Map<string, number>();
  #dynamicConfigsImage = ConfigurationsImage.EMPTY;
  #hasCaughtUp = false;
  #logger: Logger | null = null;

  constructor(config: BrokerConfig) {
    this.#config = config;
    this.#dynamic = new DynamicBrokerConfigs(config);
  }

  /** Starts logging failed handshakes and certificate reloads to `logger`. */
  setLogger(logger: Logger, monotonicMs: () => number): void {
    this.#logger = limitRepeats(logger, { ...PEER_LOG_LIMIT, monotonicMs }).logger;
  }

  /** Applies the node's stored configs, which may be outdated, until `onMetadata`. */
  restore(configs: ConfigurationsImage): void {
    this.#dynamicConfigsImage = configs;
  }

  onMetadata(_delta: MetadataDelta, image: MetadataImage): void {
    this.#dynamicConfigsImage = image.configs;
    this.#hasCaughtUp = true;
  }

  /** What to try if the quorum is unreachable, or null unless stored settings may be the cause. */
  get outdatedSettingsHint(): string | null {
    if (this.#hasCaughtUp || this.#config.get(ACCEPT_STATIC_TLS)) return null;
    const listener = this.#config.controllerListenerNames[0] ?? '';
    const effectiveConfig = effectiveBrokerConfig(this.#dynamic, this.#dynamicConfigsImage);
    const read = (config: BrokerConfig) => clientSettings(config, this.#config, listener);
    return isEqual(read(effectiveConfig), read(this.#config))
      ? null
      : "if this node's dynamic TLS settings have changed since its copy of the metadata was written, update " +
          `its static ones and start it once with ${ACCEPT_STATIC_TLS}=true`;
  }

  /** The number of failed handshakes on each TLS listener. */
  get failedHandshakes(): ReadonlyMap<string, number> {
    return this.#failedHandshakes;
  }

  /** Returns the wall-clock time at which the certificate chain of each TLS listener expires. */
  certificateExpiriesMs(): Map<string, number> {
    const expiries = new Map<string, number>();
    for (const [listener, read] of this.#certificateExpiries) {
      const expiresAtMs = read();
      if (expiresAtMs !== null) expiries.set(listener, expiresAtMs);
    }
    return expiries;
  }

  /** Returns the server-side TLS configuration of a listener. */
  server(listenerName: string, protocol: SecurityProtocol): TlsServer {
    const read = (effectiveConfig: BrokerConfig) =>
      serverSettings(effectiveConfig, this.#config, listenerName, protocol);
    if (!this.#failedHandshakes.has(listenerName)) this.#failedHandshakes.set(listenerName, 0);
    return { side: 'server', ...this.#createSide('server', listenerName, read) };
  }

  /** Returns the client-side TLS configuration for connecting to the named listener on other nodes. */
  client(listenerName: string): TlsClient {
    // If the listener keeps its old stores, so must this side, or nodes would reject each other.
    const { broker, controller } = this.#config.listeners;
    const isServed = [...broker, ...controller].some((endpoint) => endpoint.listenerName === listenerName);
    const read = (effectiveConfig: BrokerConfig) => ({
      ...clientSettings(effectiveConfig, this.#config, listenerName),
      ...(isServed && { allowedChanges: allowedChanges(this.#config, listenerName) }),
    });
    return { side: 'client', ...this.#createSide('client', listenerName, read) };
  }

  /**
   * Loads the stores that a proposed configuration would change. Returns an error message, or null if they
   * are valid.
   */
  validate(next: BrokerConfig): string | null {
    for (const validate of this.#validators.values()) {
      const problem = validate(next);
      if (problem !== null) return problem;
    }
    return null;
  }

  #createSide<Settings extends TlsSettings>(
    side: 'server' | 'client',
    listener: string,
    read: (effectiveConfig: BrokerConfig) => Settings,
  ): TlsEndpoint<Settings> {
    const { listeners, controllerListenerNames } = this.#config;
    const acceptsStatic = this.#config.get(ACCEPT_STATIC_TLS);
    // Outdated settings may load and yet keep the node from the quorum, which has the current ones.
    const joinsWithStatic = acceptsStatic && controllerListenerNames.includes(listener);
    const { settings, refresh } = this.#trackSettings((config) =>
      joinsWithStatic && !this.#hasCaughtUp
        ? withStaticStores(read(config), read(this.#config))
        : this.#withIgnoredTrust(read(config), config, listener),
    );
    const isInterNode = listener === listeners.interBrokerName || listener === controllerListenerNames[0];
    return {
      settings,
      refresh,
      report: (level, message, details) => {
        if (details.event === 'tls.handshake_failed')
          this.#failedHandshakes.set(listener, (this.#failedHandshakes.get(listener) ?? 0) + 1);
        this.#logger?.[level](message, { listener, ...details });
      },
      fallbacks: () => {
        const staticSettings = read(this.#config);
        const { keyStore, trustStore } = staticSettings;
        const refusal = acceptsStatic ? null : STATIC_TLS_REFUSAL;
        return [
          { settings: { ...settings(), keyStore }, refusal: null },
          { settings: { ...settings(), trustStore }, refusal },
          { settings: withStaticStores(settings(), staticSettings), refusal },
        ];
      },
      onLoaded: (validate, expiresAtMs) => {
        if (side === 'server') this.#certificateExpiries.set(listener, expiresAtMs);
        this.#validators.set(`${side} ${listener}`, (config) => {
          refresh();
          const next = read(config);
          const problem = isEqual(next, settings()) ? null : validate(next, isInterNode);
          return problem === null ? null : `Invalid TLS configuration for listener ${listener}: ${problem}`;
        });
      },
    };
  }

  /** Makes the truststore fail to load if the static one has silently replaced a dynamic one. */
  #withIgnoredTrust<Settings extends TlsSettings>(
    settings: Settings,
    effectiveConfig: BrokerConfig,
    listener: string,
  ): Settings {
    const stored = this.#dynamicConfigsImage.of(ConfigResourceType.BROKER, String(this.#config.nodeId));
    const prefix = `listener.name.${listener.toLowerCase()}.ssl.truststore.`;
    const path = effectiveConfig.getForListener(listener, 'ssl.truststore.location');
    const isDisallowed = path !== null && !isAllowedStorePath(this.#config, listener, path);
    const ignored = [`${prefix}location`, `${prefix}certificates`].find(
      (name) =>
        stored.get(name) !== undefined &&
        (isDisallowed || effectiveConfig.settings.get(name)?.isDynamic !== true),
    );
    if (ignored === undefined) return settings;
    const problem = `The dynamic ${ignored} cannot be resolved, or is outside the directories of the static stores`;
    return {
      ...settings,
      trustStore: { problem, type: 'PEM', path: null, password: null, certificates: null },
    };
  }

  /** `settings` returns the same object until a setting or, after `refresh`, a provider's value changes. */
  #trackSettings<Settings extends TlsSettings>(
    read: (effectiveConfig: BrokerConfig) => Settings,
  ): { readonly settings: () => Settings; readonly refresh: () => void } {
    const effectiveConfig = () => effectiveBrokerConfig(this.#dynamic, this.#dynamicConfigsImage);
    let lastConfig = effectiveConfig();
    let hadCaughtUp = this.#hasCaughtUp;
    let current = read(lastConfig);
    const refresh = (): void => {
      lastConfig = effectiveConfig();
      hadCaughtUp = this.#hasCaughtUp;
      const next = read(lastConfig);
      if (!isEqual(next, current)) current = next;
    };
    const settings = (): Settings => {
      if (lastConfig !== effectiveConfig() || hadCaughtUp !== this.#hasCaughtUp) refresh();
      return current;
    };
    return { settings, refresh };
  }
}

/** Reverts the stores, protocols and cipher suites. A dynamic `ssl.client.auth=required` stays in effect. */
function withStaticStores<Settings extends TlsSettings>(
  settings: Settings,
  { keyStore, trustStore, protocols, cipherSuites }: Settings,
): Settings {
  return { ...settings, keyStore, trustStore, protocols, cipherSuites };
}

function isEqual(a: TlsSettings, b: TlsSettings): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

function serverSettings(
  effectiveConfig: BrokerConfig,
  staticConfig: BrokerConfig,
  listenerName: string,
  protocol: SecurityProtocol,
): TlsServerSettings {
  const clientAuth = clientAuthOf(effectiveConfig, listenerName, protocol);
  return {
    ...tlsSettings(createReader(effectiveConfig, staticConfig, listenerName)),
    clientAuth: clientAuth as TlsServerSettings['clientAuth'],
    allowedChanges: allowedChanges(staticConfig, listenerName),
  };
}

function allowedChanges(
  staticConfig: BrokerConfig,
  listenerName: string,
): TlsServerSettings['allowedChanges'] {
  return {
    subject: staticConfig.getForListener(listenerName, 'ssl.allow.dn.changes'),
    names: staticConfig.getForListener(listenerName, 'ssl.allow.san.changes'),
  };
}

function clientSettings(
  effectiveConfig: BrokerConfig,
  staticConfig: BrokerConfig,
  listenerName: string,
): TlsClientSettings {
  return {
    ...tlsSettings(createReader(effectiveConfig, staticConfig, listenerName)),
    checksHostName:
      effectiveConfig.getForListener(listenerName, 'ssl.endpoint.identification.algorithm') !== '',
  };
}

function createReader(
  effectiveConfig: BrokerConfig,
  staticConfig: BrokerConfig,
  listenerName: string,
): TlsReader {
  return {
    text(name) {
      const value: string | Password | null = effectiveConfig.getForListener(listenerName, name);
      if (value instanceof Password)
        return effectiveConfig.rereadForListener(listenerName, name) ?? value.reveal();
      // The controller cannot validate store paths for this node, so a disallowed path falls back to the
      // static value.
      const isDisallowedPath =
        value !== null &&
        isStoreLocationConfig(name) &&
        !isAllowedStorePath(staticConfig, listenerName, value);
      return isDisallowedPath ? staticConfig.getForListener(listenerName, name) : value;
    },
    list: (name) => effectiveConfig.getForListener(listenerName, name),
  };
}
