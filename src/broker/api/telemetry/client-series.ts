/** Holds the latest values of pushed metrics for the metrics page. */
import type { Uuid } from '../../../base/uuid.ts';
import type { Attributes, DataPoint, PushedMetrics } from './otlp.ts';
import { exportedLabels, exportedName } from './series-names.ts';

export const MAX_SERIES_PER_CLIENT = 2000;
/** Further points are dropped unexamined, because naming a point costs far more than sending it. */
export const MAX_POINTS_PER_PUSH = 2 * MAX_SERIES_PER_CLIENT;
/** Longer client IDs, software names and resource attributes are truncated. */
const MAX_IDENTITY_LENGTH = 255;
/** Clients may omit a delta of zero, so a delta sum outlives the pushes that mention it. */
export const DELTA_RETENTION_MS = 3_600_000;

/** The resource attributes that KIP-714 defines. */
export const RESOURCE_LABELS = [
  'client_rack',
  'group_id',
  'group_instance_id',
  'group_member_id',
  'transactional_id',
] as const;

export type DropReason = 'broker_limit' | 'client_limit' | 'invalid' | 'unsupported_type';

export interface ClientIdentity {
  readonly instanceId: Uuid;
  readonly clientId: string;
  readonly softwareName: string;
  readonly softwareVersion: string;
}

export interface StoredSeries {
  readonly name: string;
  readonly kind: DataPoint['kind'];
  readonly labels: Attributes;
  value: number;
  /** The series is removed by the first push at or after this time that omits it. */
  retainedUntilMs: number;
}

export interface ExportedClient extends ClientIdentity {
  /** The values of `RESOURCE_LABELS`, empty where absent. */
  readonly resource: readonly string[];
  readonly series: ReadonlyMap<string, Readonly<StoredSeries>>;
}

interface StoredClient extends ExportedClient {
  readonly series: Map<string, StoredSeries>;
  readonly expiresMs: number;
}

interface NamedPoint extends Pick<StoredSeries, 'name' | 'labels'> {
  readonly key: string;
  readonly point: DataPoint;
}

/** At a limit, existing series keep their place, so that counters do not disappear and restart. */
export class ClientSeries {
  /** Data points that were not exported. */
  readonly dropped = new Map<DropReason, number>([
    ['broker_limit', 0],
    ['client_limit', 0],
    ['invalid', 0],
    ['unsupported_type', 0],
  ]);
  /** Only clients with a series are stored, so `maxSeries` also bounds this map. */
  readonly #clients = new Map<Uuid, StoredClient>();
  readonly #maxSeries: number;
  #size = 0;

  constructor(maxSeries: number) {
    this.#maxSeries = maxSeries;
  }

  /** The number of series of all clients. */
  get size(): number {
    return this.#size;
  }

  clients(): ExportedClient[] {
    return [...this.#clients.values()];
  }

  /** Applies a push. The client's series expire at `expiresMs` unless it pushes again. */
  record(client: ClientIdentity, pushed: PushedMetrics, nowMs: number, expiresMs: number): void {
    const series = this.#clients.get(client.instanceId)?.series ?? new Map<string, StoredSeries>();
    const examined = pushed.points.slice(0, MAX_POINTS_PER_PUSH);
    const points = examined.map(toNamedPoint).filter((point) => point !== null);
    this.#drop('unsupported_type', pushed.unsupported);
    this.#drop('client_limit', pushed.points.length - examined.length);
    this.#drop('invalid', examined.length - points.length);
    const keys = new Set(points.map(({ key }) => key));
    for (const [key, { retainedUntilMs }] of series) {
      if (keys.has(key) || nowMs < retainedUntilMs) continue;
      series.delete(key);
      this.#size--;
    }
    for (const named of points) {
      const stored = series.get(named.key) ?? this.#add(series, named);
      if (stored === null) continue;
      const { isDelta, value } = named.point;
      stored.value = isDelta ? stored.value + value : value;
      stored.retainedUntilMs = isDelta ? nowMs + DELTA_RETENTION_MS : nowMs;
    }
    if (series.size === 0) this.#clients.delete(client.instanceId);
    else this.#clients.set(client.instanceId, { ...describe(client, pushed.resource), series, expiresMs });
  }

  expire(nowMs: number): void {
    for (const [instanceId, { series, expiresMs }] of this.#clients) {
      if (nowMs < expiresMs) continue;
      this.#clients.delete(instanceId);
      this.#size -= series.size;
    }
  }

  #add(series: StoredClient['series'], { key, name, labels, point }: NamedPoint): StoredSeries | null {
    if (series.size >= MAX_SERIES_PER_CLIENT) this.#drop('client_limit', 1);
    else if (this.#size >= this.#maxSeries) this.#drop('broker_limit', 1);
    else {
      const stored = { name, kind: point.kind, labels, value: 0, retainedUntilMs: 0 };
      series.set(key, stored);
      this.#size++;
      return stored;
    }
    return null;
  }

  #drop(reason: DropReason, count: number): void {
    this.dropped.set(reason, (this.dropped.get(reason) ?? 0) + count);
  }
}

/** Returns null for a point that cannot be exported, or whose value would corrupt a sum. */
function toNamedPoint(point: DataPoint): NamedPoint | null {
  const { kind, isDelta, value } = point;
  if ((isDelta || kind === 'counter') && !Number.isFinite(value)) return null;
  if (kind === 'counter' && value < 0) return null;
  const name = exportedName(point);
  const labels = exportedLabels(point.attributes);
  return name === null || labels === null
    ? null
    : { key: name + JSON.stringify(labels), name, labels, point };
}

function describe(client: ClientIdentity, resource: Attributes): Omit<ExportedClient, 'series'> {
  return {
    instanceId: client.instanceId,
    clientId: truncate(client.clientId),
    softwareName: truncate(client.softwareName),
    softwareVersion: truncate(client.softwareVersion),
    resource: RESOURCE_LABELS.map((label) => truncate(resource.find(([key]) => key === label)?.[1] ?? '')),
  };
}

function truncate(text: string): string {
  // The copy keeps V8 from retaining the entire string behind the slice.
  return text.length <= MAX_IDENTITY_LENGTH
    ? text
    : Buffer.from(text.slice(0, MAX_IDENTITY_LENGTH)).toString();
}
