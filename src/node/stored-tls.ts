/** The TLS settings of a node that has not yet caught up with the quorum. */
import { BrokerError } from '../base/broker-error.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Compute } from '../io/compute.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import type { TlsClient, TlsServer } from '../io/tls.ts';
import { peerTls } from '../security/create-peer-security.ts';
import { listenerTls } from '../security/tls/listener-tls.ts';
import { nodeTls } from '../security/tls/node-tls.ts';
import { readStoredConfigs } from './stored-configs.ts';

/** Returns what a node needs to join the quorum: its controller listeners and its client side. */
export function quorumTls(config: BrokerConfig): (TlsServer | TlsClient)[] {
  return [
    ...config.listeners.controller.map((endpoint) => listenerTls(config, endpoint)),
    peerTls(config, config.controllerListenerNames[0] ?? ''),
  ].filter((tls) => tls !== null);
}

/**
 * Applies the dynamic configs in the node's metadata log to its TLS settings.
 * @throws BrokerError if they cannot be read
 */
export function applyStoredTls(
  config: BrokerConfig,
  ports: { readonly disk: Disk; readonly compute: Compute },
): void {
  try {
    nodeTls(config).restore(readStoredConfigs(ports, config.metadataLogDir));
  } catch (cause) {
    if (!(cause instanceof DiskError)) throw cause;
    throw new BrokerError('DISK_FAILED', `Cannot read the metadata log: ${cause.message}`, { cause });
  }
}
