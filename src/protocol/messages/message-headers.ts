import { int16, int32, message, string, type MessageOf } from '../schema.ts';

/** Schema of the request header. The broker uses the hand-written codec in `headers.ts` instead. */
export const RequestHeader = message(
  { name: 'RequestHeader', kind: 'header', versions: '1-2', flexible: '2+' },
  () => ({
    requestApiKey: int16('0+'),
    requestApiVersion: int16('0+'),
    correlationId: int32('0+'),
    clientId: string('1+', { nullable: '1+', flexible: 'none' }),
  }),
);
export type RequestHeader = MessageOf<typeof RequestHeader>;

/** Schema of the response header. */
export const ResponseHeader = message(
  { name: 'ResponseHeader', kind: 'header', versions: '0-1', flexible: '1+' },
  () => ({
    correlationId: int32('0+'),
  }),
);
export type ResponseHeader = MessageOf<typeof ResponseHeader>;
