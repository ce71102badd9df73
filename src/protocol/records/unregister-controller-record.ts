import { int32, message, type MessageOf } from '../schema.ts';

/** Removes a controller's registration. */
export const UnregisterControllerRecord = message(
  { name: 'UnregisterControllerRecord', kind: 'metadata', apiKey: 29, versions: '0', flexible: '0+' },
  () => ({
    controllerId: int32('0+'),
  }),
);
export type UnregisterControllerRecord = MessageOf<typeof UnregisterControllerRecord>;
