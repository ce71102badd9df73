import type { QuotaEntity, QuotaName } from '../../../src/gateway/api/quotas/model.ts';
import { formatByteRate } from '../../ui/format.ts';

export interface QuotaKind {
  readonly name: QuotaName;
  readonly label: string;
  readonly hint: string;
  readonly format: (value: number) => string;
}

export const CLIENT_QUOTAS: readonly QuotaKind[] = [
  {
    name: 'producer_byte_rate',
    label: 'Produce rate',
    hint: 'Bytes per second, such as 10 MiB',
    format: formatByteRate,
  },
  {
    name: 'consumer_byte_rate',
    label: 'Fetch rate',
    hint: 'Bytes per second, such as 10 MiB',
    format: formatByteRate,
  },
  {
    name: 'request_percentage',
    label: 'Request time',
    hint: 'Percent; 100 equals one thread',
    format: (value) => `${value} %`,
  },
  {
    name: 'controller_mutation_rate',
    label: 'Mutation rate',
    hint: 'Partitions created or deleted per second',
    format: (value) => `${value}/s`,
  },
];

export const IP_QUOTAS: readonly QuotaKind[] = [
  {
    name: 'connection_creation_rate',
    label: 'Connection rate',
    hint: 'New connections per second',
    format: (value) => `${value}/s`,
  },
];

export const ENTITY_TYPES = [
  { field: 'user', label: 'User', noun: 'user' },
  { field: 'clientId', label: 'Client ID', noun: 'client ID' },
  { field: 'ip', label: 'IP address', noun: 'IP address' },
] as const;

/** `user alice and the default client ID`. */
export function describeEntity(entity: QuotaEntity): string {
  return ENTITY_TYPES.filter(({ field }) => entity[field] !== undefined)
    .map(({ field, noun }) => (entity[field] === null ? `the default ${noun}` : `${noun} ${entity[field]}`))
    .join(' and ');
}

/** Returns null for an empty field and NaN for invalid text. Byte rates take `10MB` (decimal) and `1GiB`. */
export function parseQuota(name: QuotaName, text: string): number | null {
  if (text.trim() === '') return null;
  const [, number, prefix = ' ', binary] =
    /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i?)b?|b)?(?:\/s)?$/i.exec(text.trim()) ?? [];
  const isByteRate = name.endsWith('_byte_rate');
  if (!isByteRate && !/^[\d.]+$/.test(text.trim())) return Number.NaN;
  const scaled = Number(number) * (binary ? 1024 : 1000) ** ' kmgt'.indexOf(prefix.toLowerCase());
  const value = isByteRate ? Math.round(scaled) : scaled;
  return value > 0 ? value : Number.NaN;
}
