import type { MemoryBudget } from '../../base/memory-budget.ts';
import type { TelemetrySample } from '../../broker/api/telemetry/client-telemetry.ts';
import type { ProcessUsage } from '../../io/process-usage.ts';
import type { BackupStatus } from '../../mirroring/bucket/backup-status.ts';
import type { Counters } from '../../server/counters.ts';
import type { Family, Series } from './exposition.ts';
import type { GroupSample } from './group-sample.ts';
import type { LagSample } from './lag/lag-sample.ts';
import type { Gauges } from './metric.ts';
import type { MirrorSample } from './mirroring/mirror-sample.ts';
import type { TieringSample } from './tiering-sample.ts';
import type { TopicSample } from './topic-sample.ts';

export interface DirectorySpace {
  readonly path: string;
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly headroomBytes: number;
  readonly reserveBytes: number;
  readonly isFull: boolean;
  readonly rejectedWrites: number;
  readonly stalledMs: number;
}

/** Everything that one scrape reads. */
export interface Scrape {
  readonly nodeId: number;
  readonly isBroker: boolean;
  readonly isController: boolean;
  /** `host:port` of the first advertised listener. Null until the broker is registered. */
  readonly address: string | null;
  readonly counters: Counters;
  readonly gauges: Gauges;
  readonly topics: TopicSample;
  /** Null unless tiered storage is enabled. */
  readonly tiering: TieringSample | null;
  readonly backup: BackupStatus | null;
  readonly mirrors: MirrorSample | null;
  readonly lag: LagSample;
  /** Both null until the node serves as a broker. */
  readonly groups: GroupSample | null;
  readonly telemetry: TelemetrySample | null;
  readonly usage: (ProcessUsage & { readonly eventLoopUtilization: number }) | null;
  readonly memory: MemoryBudget;
  readonly directories: readonly DirectorySpace[];
  /** Both by listener. */
  readonly certificateExpiriesMs: ReadonlyMap<string, number>;
  readonly failedHandshakes: ReadonlyMap<string, number>;
  /** Metadata records per second. */
  readonly raftAppendRate: number;
  readonly raftFetchRate: number;
}

export type ScrapeFamily = Family<Scrape>;

/** Defines a family with one unlabeled series, which is omitted if `read` returns no value. */
export function single(
  kind: ScrapeFamily['kind'],
  name: string,
  help: string,
  read: (scrape: Scrape) => number | null | undefined,
): ScrapeFamily {
  const series = (scrape: Scrape): Series[] => {
    const value = read(scrape) ?? null;
    return value === null ? [] : [{ labels: [], value }];
  };
  return { kind, name, help, labels: [], series };
}

/** Returns a series for each entry, labeled with its key. */
export function seriesByKey(values: ReadonlyMap<string, number>, scale = 1): Series[] {
  return [...values].map(([key, value]) => ({ labels: [key], value: value * scale }));
}
