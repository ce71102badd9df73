import type { TimelineMap } from '../../base/timeline/timeline.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { ShardContext } from '../runtime/coordinator.ts';
import type { GroupConfig } from './group-config.ts';
import type { Group } from './group.ts';
import { OffsetStore } from './offsets/offset-store.ts';
import { GroupSettings } from '../../config/group-settings.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';

/** State shared by all components of a group coordinator shard. */
export interface GroupState {
  readonly context: ShardContext;
  readonly config: GroupConfig;
  /** Returns the latest metadata image. */
  readonly metadata: () => MetadataImage;
  /** The shard's groups by id. */
  readonly groups: TimelineMap<string, Group>;
  readonly offsets: OffsetStore;
}

export function createGroupState(
  context: ShardContext,
  config: GroupConfig,
  metadata: () => MetadataImage,
): GroupState {
  const { timeline } = context;
  return {
    context,
    config,
    metadata,
    groups: timeline.createMap<string, Group>(),
    offsets: new OffsetStore(timeline),
  };
}

/** Returns the effective configs of a group, which need not exist. */
export function settingsOf({ config, metadata }: GroupState, groupId: string): GroupSettings {
  return new GroupSettings(config.broker(), metadata().configs.of(ConfigResourceType.GROUP, groupId));
}
