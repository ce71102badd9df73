import { int32, message, type MessageOf } from '../schema.ts';

/** Value of an ABORT or COMMIT control record, serialized with an int16 version prefix. */
export const EndTxnMarker = message(
  { name: 'EndTxnMarker', kind: 'data', versions: '0', flexible: 'none' },
  () => ({
    coordinatorEpoch: int32('0+'),
  }),
);
export type EndTxnMarker = MessageOf<typeof EndTxnMarker>;
