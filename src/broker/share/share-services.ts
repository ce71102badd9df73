import type { Steps } from '../../base/steps.ts';
import type { ShareCoordinator } from '../coordinators/share-coordinator.ts';
import type { ShareCounters } from './share-counters.ts';
import type { SharePartitions } from './share-partitions.ts';
import type { ShareSessions } from './share-sessions.ts';
import type { ShareSettingsCache } from './share-settings.ts';
import type { StateChangeSender } from './state-change-sender.ts';

export interface HighWatermarkQuery {
  readonly topic: string;
  readonly partition: number;
  /** Not called if the leader does not respond in time. */
  readonly onResult: (highWatermark: number, logStartOffset: number) => void;
}

/** The components behind the share group APIs. */
export interface ShareServices {
  readonly settings: ShareSettingsCache;
  readonly coordinator: ShareCoordinator;
  readonly changes: StateChangeSender;
  readonly partitions: SharePartitions;
  readonly sessions: ShareSessions;
  readonly counters: ShareCounters;
  findHighWatermarks(queries: readonly HighWatermarkQuery[]): Steps<void>;
}
