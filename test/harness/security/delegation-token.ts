import { Admin } from '../../../src/client/admin/admin.ts';
import { defineCall } from '../../../src/client/apis.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../../src/protocol/messages/create-delegation-token.ts';
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import { saslClientFromProperties } from '../../../src/security/sasl/client-from-properties.ts';
import { realPorts } from '../clients/real-ports.ts';

/** Authenticates with PLAIN on a SASL_PLAINTEXT listener and creates a delegation token for that user. */
export async function createDelegationToken(
  bootstrap: string,
  { user, password }: { readonly user: string; readonly password: string },
): Promise<{ readonly id: string; readonly hmac: string }> {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  const properties = new Map([
    ['sasl.mechanism', 'PLAIN'],
    ['sasl.jaas.config', `${module} required username="${user}" password="${password}";`],
  ]);
  const { ports, close } = realPorts();
  const security = { tls: null, createSaslClient: saslClientFromProperties(nodeSecurityPorts, properties) };
  const admin = new Admin(ports, { bootstrap: [bootstrap], security, timeoutMs: 10_000 });
  try {
    const call = defineCall(CreateDelegationTokenRequest, CreateDelegationTokenResponse);
    const owner = { ownerPrincipalType: null, ownerPrincipalName: null };
    const response = await admin.request(call, () => ({ ...owner, renewers: [], maxLifetimeMs: -1 }));
    if (response.errorCode !== 0)
      throw new Error(`CreateDelegationToken failed with error code ${response.errorCode}`);
    return { id: response.tokenId, hmac: Buffer.from(response.hmac).toString('base64') };
  } finally {
    admin.close();
    await close();
  }
}
