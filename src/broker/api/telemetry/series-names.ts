/** Translates the names that clients choose into valid Prometheus names that cannot collide with others. */
import type { Attributes, DataPoint } from './otlp.ts';

export const CLIENT_METRIC_PREFIX = 'kafka_client_';
/** The labels that the broker adds to every series. */
export const CLIENT_LABELS = ['client_id', 'client_instance_id'] as const;

export const MAX_NAME_LENGTH = 200;
export const MAX_ATTRIBUTES = 16;
/** For the keys and values of one data point together. */
export const MAX_ATTRIBUTES_LENGTH = 512;

const STANDARD_NAMESPACE = 'org.apache.kafka.';
const COUNTER_SUFFIX = '_total';
const RESERVED_LABELS: ReadonlySet<string> = new Set([...CLIENT_LABELS, 'job', 'instance', 'le', 'quantile']);

/**
 * Returns null if the name is empty or too long. Only counters end in `_total`, so clients cannot disagree
 * about the type of a metric.
 */
export function exportedName({ name, kind }: Pick<DataPoint, 'name' | 'kind'>): string | null {
  if (name === '' || name.length > MAX_NAME_LENGTH) return null;
  const local = name.startsWith(STANDARD_NAMESPACE) ? name.slice(STANDARD_NAMESPACE.length) : name;
  const exported = CLIENT_METRIC_PREFIX + sanitize(local);
  if (exported.endsWith(COUNTER_SUFFIX)) return kind === 'counter' ? exported : `${exported}_value`;
  return kind === 'counter' ? exported + COUNTER_SUFFIX : exported;
}

/**
 * Returns the labels sorted by name, or null if they exceed a limit or two keys map to the same name. Empty
 * values are omitted, because Prometheus treats them as absent.
 */
export function exportedLabels(attributes: Attributes): Attributes | null {
  const length = attributes.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  if (attributes.length > MAX_ATTRIBUTES || length > MAX_ATTRIBUTES_LENGTH) return null;
  const labels = attributes
    .filter(([, value]) => value !== '')
    .map(([key, value]) => [labelName(key), value] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return new Set(labels.map(([name]) => name)).size === labels.length ? labels : null;
}

function labelName(key: string): string {
  const name = sanitize(key);
  return /^[a-z]/i.test(name) && !RESERVED_LABELS.has(name) ? name : `exported_${name}`;
}

function sanitize(name: string): string {
  return name.replaceAll(/\W/g, '_');
}
