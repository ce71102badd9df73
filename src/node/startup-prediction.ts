/** Dry run of startup: builds the components that read settings or files, without starting any of them. */
import { BrokerError } from '../base/broker-error.ts';
import { authorizerConfig } from '../config/authorizer-config.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Compute } from '../io/compute.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import type { SecurityPorts } from '../io/secrets.ts';
import type { TlsSettings, TlsEndpoint } from '../io/tls.ts';
import {
  checkOwnership,
  containsLogs,
  missingMetaPropertiesError,
  readMetaProperties,
  restrictDirectory,
} from '../log/directory/directory-ownership.ts';
import type { MetaProperties } from '../log/directory/meta-properties.ts';
import { MetadataImage } from '../metadata/metadata-image.ts';
import { createPeerSecurity, peerTls } from '../security/create-peer-security.ts';
import { createListenerSasl } from '../security/sasl/listener-sasl.ts';
import { listenerTls } from '../security/tls/listener-tls.ts';
import { createPrincipalMapper } from '../security/tls/principals.ts';
import { applyStoredTls, quorumTls } from './stored-tls.ts';
import { checkWorkerDirectories } from './worker-directories.ts';

export interface PredictionPorts extends SecurityPorts {
  readonly disk: Disk;
  readonly compute: Compute;
  /**
   * Loads the keystore and truststore of a TLS client or server.
   * @throws BrokerError
   */
  readonly loadTls: (endpointTls: TlsEndpoint<TlsSettings>, isServer: boolean) => void;
}

/** Messages for the operator. */
export interface StartupPrediction {
  /** Problems that would prevent startup. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Reports all problems, whereas a real startup stops at the first.
 * @param otherWorkers differ from `config` in their dynamic configs
 */
export function predictStartup(
  config: BrokerConfig,
  otherWorkers: readonly BrokerConfig[],
  ports: PredictionPorts,
): StartupPrediction {
  const { disk, loadTls } = ports;
  const problems = new Set<string>();
  const warnings: string[] = [];
  const collectProblems = (step: () => unknown): void => {
    try {
      step();
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof DiskError)) throw error;
      for (const line of error.message.split('\n')) problems.add(line);
    }
  };
  collectProblems(() => authorizerConfig(config));
  const { broker, controller, interBrokerName } = config.listeners;
  for (const node of [config, ...otherWorkers]) {
    const endpoints = [
      ...quorumTls(node),
      ...node.listeners.broker.map((endpoint) => listenerTls(node, endpoint)),
      peerTls(node, interBrokerName ?? ''),
    ].filter((tls) => tls !== null);
    if (endpoints.length > 0) warnings.push(...predictStoredTls(node, ports));
    for (const tls of endpoints) collectProblems(() => loadTls(tls, tls.side === 'server'));
  }
  for (const listenerName of [config.controllerListenerNames[0], interBrokerName])
    collectProblems(() => createPeerSecurity(ports, config, listenerName ?? ''));
  for (const endpoint of [...broker, ...controller]) {
    if (endpoint.securityProtocol === 'SSL')
      collectProblems(() => createPrincipalMapper(config, endpoint.listenerName));
    collectProblems(() => createListenerSasl(config, endpoint, { ports, image: () => MetadataImage.EMPTY }));
  }
  collectProblems(() => warnings.push(...checkDirectories(config, disk)));
  collectProblems(() => checkWorkerDirectories(disk, config));
  return { problems: [...problems], warnings };
}

/** Unreadable metadata yields only a warning, because a running node may have just deleted the file. */
function predictStoredTls(config: BrokerConfig, ports: PredictionPorts): string[] {
  try {
    applyStoredTls(config, ports);
    return [];
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    return [`cannot check the dynamic TLS settings: ${error.message}`];
  }
}

/**
 * Checks the node's directories and returns warnings. An unformatted directory is only a warning, because
 * configurations are usually checked before formatting.
 * @throws BrokerError if a directory belongs to another node or cluster, would stay open to other users, or
 * its `meta.properties` is invalid or was lost
 * @throws DiskError if the metadata directory is unreadable
 */
function checkDirectories(config: BrokerConfig, disk: Disk): string[] {
  const { clusterId, logDirs, metadataLogDir, nodeId } = config;
  const acceptsExposure = config.get('odradek.accept.world.readable.data');
  const metaByPath = new Map<string, MetaProperties | null>();
  const warnings: string[] = [];
  for (const path of new Set([...logDirs, metadataLogDir])) {
    try {
      const meta = readMetaProperties(disk, path);
      if (meta === null && disk.exists(path) && containsLogs(disk, path))
        throw missingMetaPropertiesError(path);
      if (meta === null && !config.get('odradek.auto.format'))
        warnings.push(`${path} is not formatted: run odradek format before the first startup`);
      restrictDirectory(disk, path, { acceptsExposure, dryRun: true });
      metaByPath.set(path, meta);
    } catch (error) {
      if (!(error instanceof DiskError) || path === metadataLogDir) throw error;
      warnings.push(`${path} would be offline: ${error.message}`);
    }
  }
  checkOwnership(metaByPath, { nodeId, clusterId: clusterId.isRequired ? clusterId.id : null });
  return warnings;
}
