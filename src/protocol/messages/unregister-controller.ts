import { int16, int32, message, string, type MessageOf } from '../schema.ts';

/** Removes a controller's registration. */
export const UnregisterControllerRequest = message(
  {
    name: 'UnregisterControllerRequest',
    kind: 'request',
    apiKey: 94,
    listeners: ['broker', 'controller'],
    versions: '0',
    flexible: '0+',
  },
  () => ({
    controllerId: int32('0+'),
  }),
);
export type UnregisterControllerRequest = MessageOf<typeof UnregisterControllerRequest>;

export const UnregisterControllerResponse = message(
  { name: 'UnregisterControllerResponse', kind: 'response', apiKey: 94, versions: '0', flexible: '0+' },
  () => ({
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  }),
);
export type UnregisterControllerResponse = MessageOf<typeof UnregisterControllerResponse>;
