/**
 * Implements `odradek start --secure`: provisions development certificates and prints client connection
 * instructions.
 */
import { join } from 'node:path';
import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { formatAddress, isWildcard, type ListenerEndpoint } from '../../config/listeners.ts';
import { openListeners } from '../../config/open-listeners.ts';
import { SecuredUser, securedSettings } from '../../config/secured-settings.ts';
import type { Settings } from '../../config/settings.ts';
import { hostName } from '../../io/node/process.ts';
import { CertificateDirectory } from '../certificates/directory.ts';
import { LOCAL_HOSTS } from '../certificates/local-hosts.ts';
import { UsageError } from '../command-options.ts';

/** Instructions for connecting to a secured cluster. */
export interface Introduction {
  /** Path to pass to `--command-config`. */
  readonly commandConfig: string;
  /** Human-readable instructions with commands to copy. */
  readonly lines: readonly string[];
}

/** Applies `--secure` to one node or to all nodes of a local cluster. */
export class SecuredStart {
  /** The original settings plus the TLS, authentication and authorization settings. */
  readonly settings: Settings;
  readonly #certificates: CertificateDirectory;

  /**
   * @param subdirectory location of the certificates within the data directory. Empty for a single node,
   * whose data may later move to Apache Kafka, which rejects subdirectories that are not partitions.
   */
  constructor(settings: Settings, folder: '' | 'certificates') {
    const [directory = ''] = (settings.get('log.dirs') ?? settings.get('log.dir'))?.text.split(',') ?? [];
    this.#certificates = new CertificateDirectory(join(directory.trim(), folder));
    this.settings = securedSettings(settings, this.#certificates.settings(SecuredUser.NODE));
  }

  /** @throws UsageError if a listener does not require authentication */
  check(config: BrokerConfig): void {
    const [open] = openListeners(config);
    if (open !== undefined)
      throw new UsageError(
        `--secure requires authentication on every listener, but ${open.endpoint} allows anonymous ` +
          `clients; ${open.remedy}`,
      );
  }

  /** Creates missing certificates and renews expiring ones. @throws BrokerError */
  provide(nodes: readonly BrokerConfig[], nowMs: number): void {
    const named = nodes
      .flatMap(({ listeners }) => [...listeners.advertised, ...listeners.advertisedController])
      .flatMap(({ host }) => (isWildcard(host) ? [] : [host]));
    const hosts = [...new Set([...LOCAL_HOSTS, hostName(), ...named])];
    this.#certificates.provide(Object.values(SecuredUser), { hosts, nowMs });
  }

  /**
   * Writes the bootstrap servers to the client config files and returns connection instructions.
   * @param listeners the advertised listeners of all nodes, with their bound ports
   */
  introduce(listeners: readonly ListenerEndpoint[], logger: Logger): Introduction {
    const serversOf = (protocol: string) =>
      listeners.filter(({ securityProtocol }) => securityProtocol === protocol).map(formatAddress);
    const servers = serversOf('SSL');
    try {
      this.#certificates.tellServers(servers.join());
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      logger.warn('Failed to write the bootstrap servers to the client configuration files', {
        event: 'tls.client_config_write_failed',
        error,
      });
    }
    const commandConfig = this.#certificates.propertiesOf(SecuredUser.ADMIN);
    return { commandConfig, lines: this.#linesFor(servers, serversOf('SASL_SSL')) };
  }

  #linesFor(servers: readonly string[], forPasswords: readonly string[]): string[] {
    const { ADMIN } = SecuredUser;
    const certificates = this.#certificates;
    const properties = certificates.propertiesOf(ADMIN);
    const pem = `readFileSync('${certificates.pemOf(ADMIN)}')`;
    const lines = [
      `  Clients of ${servers.join()} need a certificate. To connect as the super user ${ADMIN}:`,
      `    odradek     odradek cluster --command-config ${properties}`,
      `    Java        load the client properties from ${properties}`,
      `    librdkafka  kcat -F ${certificates.librdkafkaOf(ADMIN)} -L`,
      `    kafkajs     ssl: { ca: readFileSync('${certificates.authorityFile}'), cert: ${pem}, key: ${pem} }`,
      `  To save these settings as a profile: odradek profile create secured --from-file ${properties}`,
      `  To issue another certificate: odradek certificates anna --directory ${certificates.path}`,
    ];
    if (forPasswords.length > 0)
      lines.push(
        `  To add a SCRAM user for SASL_SSL on ${forPasswords.join()}: odradek users add ben ` +
          `--command-config ${properties}`,
      );
    return lines;
  }
}
