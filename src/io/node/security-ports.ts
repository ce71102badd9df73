import type { SecurityPorts } from '../secrets.ts';
import { nodeKerberos } from './kerberos/node-kerberos.ts';
import { nodeSecrets } from './node-secrets.ts';
import { nodeResources } from './resources.ts';

/** For callers that configure SASL before, or without, calling `createPorts`. */
export const nodeSecurityPorts: SecurityPorts = {
  clock: { wallMs: () => Date.now() },
  secrets: nodeSecrets,
  resources: nodeResources,
  kerberos: nodeKerberos,
};
