/** Checks what only a broker can check about an operator's command: its secrets and its source. */
import { ErrorCode } from '../../../base/errors.ts';
import type { ClientPorts } from '../../../client/cluster.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import { alteredSettings, parseMirrorSettings } from '../../../config/mirror/mirror-settings.ts';
import { configError } from '../../../config/settings.ts';
import type { ControllerChannel } from '../../../metadata/channel/controller-channel.ts';
import { mirrorDefinition } from '../../../metadata/mirrors/mirror-records.ts';
import { BucketCatalog } from '../../../mirroring/bucket/bucket-catalog.ts';
import { ClusterCatalog } from '../../../mirroring/catalog/cluster-catalog.ts';
import { type SourceCatalog, SourceError } from '../../../mirroring/source-catalog.ts';
import type { MirrorResult } from '../../../protocol/extensions/mirror-messages.ts';
import type { CommandOf, OperatorCommand } from '../../../protocol/mirrors/mirror-commands.ts';
import { emptyResult } from '../../../protocol/mirrors/mirror-requests.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';
import { openSource, type SourcePorts } from './open-source.ts';
import { submitCommand } from './submit-command.ts';

export interface ChangeServices {
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly ports: ClientPorts & SourcePorts;
  readonly channel: ControllerChannel;
  readonly metadataCache: MetadataCache;
}

/** As the `sourceClusterId` of a bucket, selects only its segments. */
const NO_BACKUP = 'none';

/** Registers a callback for when the client disconnects, which includes this broker's shutdown. */
type OnCancelled = (cancel: () => void) => void;

/** @throws BrokerError `CONFIG_INVALID` */
export async function applyChange(
  services: ChangeServices,
  command: OperatorCommand,
  onCancelled: OnCancelled,
): Promise<MirrorResult> {
  if (command.type === 'create')
    return await submit(services, {
      ...command,
      sourceClusterId: await identifySource(services, command, onCancelled),
    });
  if (command.type === 'alter' && Object.keys(command.settings).length > 0) {
    const found = await refreshMirror(services, command.mirror);
    if (found.errorCode !== ErrorCode.NONE) return found;
    const definition = mirrorDefinition(services.metadataCache.image.configs, command.mirror);
    if (definition === null)
      return emptyResult(ErrorCode.REQUEST_TIMED_OUT, "The broker's metadata is stale.");
    // The source is not contacted, so that a mirror can be altered during an outage.
    openCatalog(services, command.mirror, alteredSettings(definition.settings, command.settings)).close();
  }
  return await submit(services, command);
}

/** Asks the controller whether a mirror exists, and brings the local metadata up to date. */
export function refreshMirror(services: ChangeServices, mirror: string): Promise<MirrorResult> {
  return submit(services, { type: 'alter', mirror, settings: {} });
}

async function identifySource(
  services: ChangeServices,
  { mirror, settings, sourceClusterId }: CommandOf<'create'>,
  onCancelled: OnCancelled,
): Promise<string> {
  const expected = sourceClusterId === NO_BACKUP ? '' : sourceClusterId || undefined;
  const catalog = openCatalog(services, mirror, settings, expected);
  onCancelled(() => catalog.close());
  try {
    const { clusterId } = await catalog.topics(() => false);
    if (expected !== undefined && clusterId !== expected)
      throw configError([`The source has cluster ID ${clusterId}, but ${sourceClusterId} was expected.`]);
    if (clusterId === services.clusterId && catalog instanceof ClusterCatalog)
      throw configError([`The source has this cluster's ID, ${clusterId}. A cluster cannot mirror itself.`]);
    return clusterId;
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    throw configError([`Broker ${services.config.nodeId} cannot read the source: ${error.message}`]);
  } finally {
    catalog.close();
  }
}

function openCatalog(
  { config, ports, metadataCache }: ChangeServices,
  name: string,
  settings: Readonly<Record<string, string>>,
  backupId?: string,
): SourceCatalog {
  parseMirrorSettings(settings);
  const access = openSource(config, ports, { name, settings });
  return access.kind === 'cluster'
    ? new ClusterCatalog(ports, access.options)
    : new BucketCatalog({
        ...access,
        ports,
        backupId,
        isLocalTopic: (id) => metadataCache.image.topics.byId(id) !== undefined,
      });
}

function submit({ channel }: ChangeServices, command: OperatorCommand): Promise<MirrorResult> {
  return new Promise((resolve) => {
    submitCommand(channel, command, (errorCode, message) => resolve(emptyResult(errorCode, message)));
  });
}
