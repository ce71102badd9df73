import { metricsDataType } from '../otlp.ts';

export interface TestPoint {
  readonly name: string;
  readonly value: number;
  /** A gauge by default. The others are monotonic sums, except `up-down`, which has delta temporality. */
  readonly type?: 'delta' | 'cumulative' | 'up-down' | 'histogram';
  readonly attributes?: Readonly<Record<string, string>>;
}

/** Encodes an OTLP payload. A histogram becomes a metric without any of the supported data fields. */
export function encodePoints(points: readonly TestPoint[], resource: TestPoint['attributes'] = {}): Buffer {
  const pairs = (attributes: TestPoint['attributes'] = {}) =>
    Object.entries(attributes).map(([key, stringValue]) => ({ key, value: { stringValue } }));
  const metrics = points.map(({ name, value, type, attributes }) => {
    const dataPoints = [{ asDouble: value, attributes: pairs(attributes) }];
    if (type === 'histogram') return { name };
    if (type === undefined) return { name, gauge: { dataPoints } };
    const aggregationTemporality = type === 'cumulative' ? 2 : 1;
    return { name, sum: { dataPoints, aggregationTemporality, isMonotonic: type !== 'up-down' } };
  });
  const resourceMetrics = [{ resource: { attributes: pairs(resource) }, scopeMetrics: [{ metrics }] }];
  return Buffer.from(metricsDataType().encode({ resourceMetrics }).finish());
}
