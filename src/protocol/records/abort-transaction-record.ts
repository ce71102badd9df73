import { message, string, type MessageOf } from '../schema.ts';

/** Aborts the current metadata transaction (KIP-868). */
export const AbortTransactionRecord = message(
  { name: 'AbortTransactionRecord', kind: 'metadata', apiKey: 25, versions: '0', flexible: '0+' },
  () => ({
    reason: string('0+', { nullable: '0+', tag: 0, default: null }),
  }),
);
export type AbortTransactionRecord = MessageOf<typeof AbortTransactionRecord>;
