/**
 * Mirrors are stored as JSON in the ConfigRecords of a private resource type, which the config APIs can
 * neither read nor replace.
 *
 * | resource name  | config name     | value                  |
 * | -------------- | --------------- | ---------------------- |
 * | empty          | mirror name     | `MirrorDefinition`     |
 * | `MIRROR`       | topic name      | `MirrorTopicState`     |
 * | `MIRROR/TOPIC` | partition index | `MirrorPartitionState` |
 *
 * The config names of `MIRROR/(acls)` are the IDs of the ACLs that the mirror created.
 */
import {
  INITIAL_PARTITION_STATE,
  type MirrorDefinition,
  type MirrorPartitionState,
  type MirrorTopicState,
} from '../../protocol/mirrors/mirror-state.ts';
import type { ConfigEntries, ConfigurationsImage } from '../configs/configurations-image.ts';

export const MIRROR_RESOURCE_TYPE = 127;

/** The unparsed entries of a resource. The object is replaced only when they change. */
export function mirrorEntries(
  configs: ConfigurationsImage,
  ...path: [mirror?: string, topic?: string]
): ConfigEntries {
  return configs.of(MIRROR_RESOURCE_TYPE, path.join('/'));
}

export function mirrorDefinition(configs: ConfigurationsImage, mirror: string): MirrorDefinition | null {
  return JSON.parse(mirrorEntries(configs).get(mirror) ?? 'null') as MirrorDefinition | null;
}

/** The state may belong to a deleted topic of that name, so compare the topic ID. */
export function mirrorTopicState(
  configs: ConfigurationsImage,
  mirror: string,
  topic: string,
): MirrorTopicState | null {
  return JSON.parse(mirrorEntries(configs, mirror).get(topic) ?? 'null') as MirrorTopicState | null;
}

/** @param text an element of `mirrorEntries(configs, mirror, topic)` */
export function parsePartitionState(text: string | undefined): MirrorPartitionState {
  return text === undefined ? INITIAL_PARTITION_STATE : (JSON.parse(text) as MirrorPartitionState);
}

/** Searches the JSON, because parsing every partition for each status report would block the event loop. */
export function hasUnverifiedCopy(configs: ConfigurationsImage, mirror: string, topic: string): boolean {
  for (const text of mirrorEntries(configs, mirror, topic).values())
    if (!text.includes('"unverifiedMs":null')) return true;
  return false;
}
