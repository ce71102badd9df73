/** Decodes OpenTelemetry's `MetricsData` message, which is the payload of PushTelemetry. */
import protobuf from 'protobufjs/light.js';

export type Attributes = readonly (readonly [key: string, value: string])[];

export interface DataPoint {
  readonly name: string;
  /** A counter is a monotonic sum. Other sums are gauges. */
  readonly kind: 'counter' | 'gauge';
  /** Whether `value` is the change since the previous push. */
  readonly isDelta: boolean;
  readonly attributes: Attributes;
  readonly value: number;
}

export interface PushedMetrics {
  /** The attributes of the first resource, which describes the client. */
  readonly resource: Attributes;
  readonly points: readonly DataPoint[];
  /** The number of metrics that are neither gauges nor sums. */
  readonly unsupported: number;
}

/**
 * Maximum protobuf fields in a payload. An empty message takes two bytes but becomes an object, so the size
 * alone does not bound the time and memory of decoding. A data point of the Java client has about 20 fields.
 */
export const MAX_FIELDS = 200_000;
const DELTA_TEMPORALITY = 1;
const NO_RECORDED_VALUE_FLAG = 1;

const one = (id: number, type: string) => ({ id, type });
const many = (id: number, type: string) => ({ id, type, rule: 'repeated' });

/** The fields of `opentelemetry.proto.metrics.v1` that are exported. The decoder skips the others. */
const SCHEMA = {
  MetricsData: { fields: { resourceMetrics: many(1, 'ResourceMetrics') } },
  ResourceMetrics: { fields: { resource: one(1, 'Resource'), scopeMetrics: many(2, 'ScopeMetrics') } },
  Resource: { fields: { attributes: many(1, 'KeyValue') } },
  ScopeMetrics: { fields: { metrics: many(2, 'Metric') } },
  Metric: { fields: { name: one(1, 'string'), gauge: one(5, 'Gauge'), sum: one(7, 'Sum') } },
  Gauge: { fields: { dataPoints: many(1, 'NumberDataPoint') } },
  Sum: {
    fields: {
      dataPoints: many(1, 'NumberDataPoint'),
      aggregationTemporality: one(2, 'int32'),
      isMonotonic: one(3, 'bool'),
    },
  },
  NumberDataPoint: {
    oneofs: { value: { oneof: ['asDouble', 'asInt'] } },
    fields: {
      asDouble: one(4, 'double'),
      asInt: one(6, 'sfixed64'),
      attributes: many(7, 'KeyValue'),
      flags: one(8, 'uint32'),
    },
  },
  KeyValue: { fields: { key: one(1, 'string'), value: one(2, 'AnyValue') } },
  AnyValue: {
    oneofs: { value: { oneof: ['stringValue', 'boolValue', 'intValue', 'doubleValue'] } },
    fields: {
      stringValue: one(1, 'string'),
      boolValue: one(2, 'bool'),
      intValue: one(3, 'int64'),
      doubleValue: one(4, 'double'),
    },
  },
};

/** A decoded `oneof`: `value` names the field that is set. */
type OneOf<Fields> = Fields & { readonly value: keyof Fields | undefined };
type Int64 = protobuf.Long | number;

interface KeyValue {
  readonly key: string;
  readonly value: OneOf<{
    stringValue: string;
    boolValue: boolean;
    intValue: Int64;
    doubleValue: number;
  }> | null;
}

interface NumberData {
  readonly dataPoints: readonly (OneOf<{ asDouble: number; asInt: Int64 }> & {
    readonly attributes: readonly KeyValue[];
    readonly flags: number;
  })[];
}

interface Metric {
  readonly name: string;
  readonly gauge: NumberData | null;
  readonly sum:
    | (NumberData & { readonly aggregationTemporality: number; readonly isMonotonic: boolean })
    | null;
}

interface MetricsData {
  readonly resourceMetrics: readonly {
    readonly resource: { readonly attributes: readonly KeyValue[] } | null;
    readonly scopeMetrics: readonly { readonly metrics: readonly Metric[] }[];
  }[];
}

let metricsData: protobuf.Type | undefined;

/** The first call loads the protobuf library. */
export function metricsDataType(): protobuf.Type {
  return (metricsData ??= protobuf.Root.fromJSON({ nested: SCHEMA }).lookupType('MetricsData'));
}

/** The result holds no views into `payload`. */
export function decodeMetrics(payload: Buffer): PushedMetrics | 'corrupt' | 'limit-exceeded' {
  const type = metricsDataType();
  const reader = protobuf.Reader.create(payload);
  const readTag = reader.tag.bind(reader);
  let fields = 0;
  reader.tag = () => {
    if (++fields > MAX_FIELDS) throw new RangeError('too many fields');
    return readTag();
  };
  let decoded: object;
  try {
    decoded = type.decode(reader);
  } catch {
    return fields > MAX_FIELDS ? 'limit-exceeded' : 'corrupt';
  }
  const { resourceMetrics } = decoded as MetricsData;
  const metrics = resourceMetrics.flatMap(({ scopeMetrics }) =>
    scopeMetrics.flatMap((scope) => scope.metrics),
  );
  return {
    resource: toAttributes(resourceMetrics[0]?.resource?.attributes ?? []),
    points: metrics.flatMap(toDataPoints),
    unsupported: metrics.filter(({ gauge, sum }) => gauge === null && sum === null).length,
  };
}

function toDataPoints({ name, gauge, sum }: Metric): DataPoint[] {
  const kind = sum?.isMonotonic === true ? 'counter' : 'gauge';
  const isDelta = sum?.aggregationTemporality === DELTA_TEMPORALITY;
  return ((sum ?? gauge)?.dataPoints ?? [])
    .filter(({ value, flags }) => value !== undefined && (flags & NO_RECORDED_VALUE_FLAG) === 0)
    .map((point) => ({
      name,
      kind,
      isDelta,
      attributes: toAttributes(point.attributes),
      value: point.value === 'asInt' ? toNumber(point.asInt) : point.asDouble,
    }));
}

/** Omits attributes whose values are arrays, maps or bytes. */
function toAttributes(pairs: readonly KeyValue[]): Attributes {
  return pairs.flatMap(({ key, value: any }) => {
    if (any?.value === undefined) return [];
    return [[key, String(any.value === 'intValue' ? toNumber(any.intValue) : any[any.value])] as const];
  });
}

function toNumber(value: Int64): number {
  return typeof value === 'number' ? value : value.high * 2 ** 32 + (value.low >>> 0);
}
