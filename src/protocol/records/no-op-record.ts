import { message, type MessageOf } from '../schema.ts';

/** Written periodically to advance the metadata log. Has no other effect. */
export const NoOpRecord = message(
  { name: 'NoOpRecord', kind: 'metadata', apiKey: 20, versions: '0', flexible: '0+' },
  () => ({}),
);
export type NoOpRecord = MessageOf<typeof NoOpRecord>;
