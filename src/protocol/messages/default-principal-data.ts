import { bool, message, string, type MessageOf } from '../schema.ts';

/** The principal embedded in an Envelope request, serialized with an int16 version prefix. */
export const DefaultPrincipalData = message(
  { name: 'DefaultPrincipalData', kind: 'data', versions: '0', flexible: '0+' },
  () => ({
    type: string('0+'),
    name: string('0+'),
    tokenAuthenticated: bool('0+'),
  }),
);
export type DefaultPrincipalData = MessageOf<typeof DefaultPrincipalData>;
