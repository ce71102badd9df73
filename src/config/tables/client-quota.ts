import { double, int, LONG_MAX, long } from '../definition.ts';
import { atLeast } from '../validation/value-rules.ts';

/** Quotas for a user, a client id, or a combination of both. */
export const clientQuotaConfigs = {
  consumer_byte_rate: long({
    default: LONG_MAX,
    importance: 'MEDIUM',
    doc: 'Maximum rate at which the client may fetch, in bytes per second.',
  }),
  controller_mutation_rate: double({
    default: 2_147_483_647,
    importance: 'MEDIUM',
    doc: 'Maximum number of partitions per second that the client may create or delete.',
  }),
  producer_byte_rate: long({
    default: LONG_MAX,
    importance: 'MEDIUM',
    doc: 'Maximum rate at which the client may produce, in bytes per second.',
  }),
  request_percentage: double({
    default: 2_147_483_647,
    importance: 'MEDIUM',
    doc: 'Percentage of request handling time that the client may use; 100 equals one thread.',
  }),
};

/** Quotas for an IP address. */
export const ipQuotaConfigs = {
  connection_creation_rate: int({
    default: 2_147_483_647,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Maximum number of new connections per second from the address.',
  }),
};
