import { ApiKey } from '../../../src/protocol/api-keys.ts';
import { Violation } from '../checker.ts';
import type { MirroredClusters } from './mirrored-partition.ts';

const API_KEY_POSITION = 4;
const READING_APIS: ReadonlySet<number> = new Set([
  ApiKey.API_VERSIONS,
  ApiKey.METADATA,
  ApiKey.FETCH,
  ApiKey.LIST_OFFSETS,
  ApiKey.OFFSET_FOR_LEADER_EPOCH,
  ApiKey.DESCRIBE_CONFIGS,
  ApiKey.FIND_COORDINATOR,
  ApiKey.DESCRIBE_GROUPS,
  ApiKey.CONSUMER_GROUP_DESCRIBE,
  ApiKey.LIST_GROUPS,
  ApiKey.OFFSET_FETCH,
]);

/** Checks every request from the destination to the source. */
export function watchSourceRequests({ world, source, destination }: MirroredClusters): void {
  const [clients, servers] = [destination.machines.brokers, source.machines.brokers];
  world.internet.onSend = (from, to, [frame]) => {
    if (!clients.includes(from) || !servers.includes(to)) return;
    const apiKey = (frame as Buffer).readInt16BE(API_KEY_POSITION);
    if (apiKey === ApiKey.OFFSET_FOR_LEADER_EPOCH) world.cover('epoch validation');
    if (!READING_APIS.has(apiKey))
      world.fail(new Violation('a mirror never writes to its source', `${from} sent API ${apiKey} to ${to}`));
  };
}
