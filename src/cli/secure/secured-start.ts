/** `odradek start --secure`: the certificates of a cluster for development, and what its clients need. */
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

/** What clients of a secured start are told. */
export interface Introduction {
  /** File for `--command-config`. */
  readonly commandConfig: string;
  /** For people, to paste from. */
  readonly lines: readonly string[];
}

/** Secures the nodes of one start. */
export class SecuredStart {
  /** Those of the start with what secures it. */
  readonly settings: Settings;
  readonly #certificates: CertificateDirectory;

  /**
   * @param settings as they were given
   * @param folder of the certificates in the data directory; the directory itself for a node that may move to
   * Apache Kafka, which refuses folders that are no partitions
   */
  constructor(settings: Settings, folder: '' | 'certificates') {
    const [directory = ''] = (settings.get('log.dirs') ?? settings.get('log.dir'))?.text.split(',') ?? [];
    this.#certificates = new CertificateDirectory(join(directory.trim(), folder));
    this.settings = securedSettings(settings, this.#certificates.settings(SecuredUser.NODE));
  }

  /** @throws UsageError if settings leave a listener open */
  check(config: BrokerConfig): void {
    const [open] = openListeners(config);
    if (open !== undefined)
      throw new UsageError(
        `--secure is for listeners that ask for credentials, and ${open.endpoint} asks for none: ${open.remedy}`,
      );
  }

  /** Makes certificates that are missing, and renews those that end soon. @throws BrokerError */
  provide(nodes: readonly BrokerConfig[], nowMs: number): void {
    const named = nodes
      .flatMap(({ listeners }) => [...listeners.advertised, ...listeners.advertisedController])
      .flatMap(({ host }) => (isWildcard(host) ? [] : [host]));
    const hosts = [...new Set([...LOCAL_HOSTS, hostName(), ...named])];
    this.#certificates.provide(Object.values(SecuredUser), { hosts, nowMs });
  }

  /**
   * Completes the files for clients.
   * @param listeners what all nodes tell clients, with the ports that were bound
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
      `  Clients need a certificate at ${servers.join()}. That of ${ADMIN}, who may do everything:`,
      `    odradek     odradek cluster --command-config ${properties}`,
      `    Java        the properties in ${properties}`,
      `    librdkafka  kcat -F ${certificates.librdkafkaOf(ADMIN)} -L`,
      `    kafkajs     ssl: { ca: readFileSync('${certificates.authorityFile}'), cert: ${pem}, key: ${pem} }`,
      `  To leave --command-config out: odradek profile create secured --from-file ${properties}`,
      `  Another certificate: odradek certificates anna --directory ${certificates.path}`,
    ];
    if (forPasswords.length > 0)
      lines.push(
        `  A user with a password, for SASL_SSL at ${forPasswords.join()}: odradek users add ben --command-config ${properties}`,
      );
    return lines;
  }
}
