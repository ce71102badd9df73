/** The startup steps that the container image adds for compatibility with Kafka's images. */
import type { Logger } from '../../base/logger.ts';
import { randomUuid } from '../../base/uuid.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Settings } from '../../config/settings.ts';
import { bitnamiClientProperties, bitnamiScramUsers } from '../../config/sources/container/bitnami.ts';
import { readVariable } from '../../config/sources/container/bitnami-variables.ts';
import { checkDataDirectory } from '../../config/sources/container/data-directory.ts';
import { BITNAMI_CONFIG_DIRECTORY, isImage } from '../../config/sources/container/image.ts';
import { formatProperties } from '../../config/sources/properties.ts';
import { isClusterMember } from '../../config/validation/quorum-rules.ts';
import { createPorts } from '../../io/node/ports.ts';
import { hasSoleVoter, isFormatted, isLocalHost } from '../../io/process/host-info.ts';
import { environment } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { writeUserFile } from '../../io/process/user-files.ts';

/**
 * Checks the volume, and writes the files that Bitnami's image derives from its variables. Does nothing
 * outside the image.
 */
export async function prepareContainer(config: BrokerConfig, settings: Settings): Promise<void> {
  if (!isImage(environment())) return;
  checkDataDirectory(providerSources(), config.metadataLogDir);
  writeClientProperties(settings);
  if (config.get('odradek.auto.format') && !isFormatted(config.metadataLogDir))
    await bootstrap(config, settings);
}

/** Logs the phrases of Kafka's log that Testcontainers and scripts wait for. */
export function announceContainerReady({ nodeId }: BrokerConfig, logger: Logger): void {
  if (!isImage(environment())) return;
  logger.info('Transitioning from RECOVERY to RUNNING; Kafka Server started', {
    event: 'node.container_ready',
    status: `[KafkaServer id=${nodeId}] started`,
  });
}

function writeClientProperties(settings: Settings): void {
  const sources = providerSources();
  const properties = Object.entries(bitnamiClientProperties(sources, settings));
  if (!sources.isWritable(BITNAMI_CONFIG_DIRECTORY)) return;
  for (const client of ['producer', 'consumer']) {
    const path = `${BITNAMI_CONFIG_DIRECTORY}/${client}.properties`;
    // Health checks reach the file through its group if the node has switched to Bitnami's user.
    if (sources.kindOf(path) === 'missing') writeUserFile(path, formatProperties(properties), 0o640);
  }
}

/** Formats a controller's storage if it needs SCRAM users or initial voters, which auto-formatting omits. */
async function bootstrap(config: BrokerConfig, settings: Settings): Promise<void> {
  const sources = providerSources();
  const isDynamic = config.quorumVoters.length === 0;
  const initialControllers = isDynamic ? readVariable(sources, 'KAFKA_INITIAL_CONTROLLERS') : undefined;
  const users = bitnamiScramUsers(sources, settings);
  if (!config.isController || (users.length === 0 && initialControllers === undefined)) return;
  const { resolveInitialVoters } = await import('../format/bootstrap-options.ts');
  const { parseScramCredential } = await import('../format/scram.ts');
  const { formatNode } = await import('../../node/format/format-node.ts');
  const standalone = isDynamic && initialControllers === undefined;
  // Formatting this node alone would create a second cluster. `checkMembership` reports it.
  const isAlone = standalone || config.clusterId.id === null;
  if (isAlone && (await isClusterMember(config, { isFormatted, hasSoleVoter, isLocalHost }))) return;
  const ports = createPorts({ background: true });
  const clusterId = config.clusterId.id ?? randomUuid(ports.random);
  const flags = initialControllers === undefined ? { standalone } : { initialControllers };
  const voters = resolveInitialVoters(flags, config, ports.random);
  const records = await Promise.all(users.map((text) => parseScramCredential(ports.secrets, text)));
  await formatNode({ ports, config, clusterId, records, ignoreFormatted: true, ...(voters && { voters }) });
  await new Promise<void>((done) => ports.network.shutdown(done));
  await new Promise<void>((done) => ports.disk.close(done));
}
