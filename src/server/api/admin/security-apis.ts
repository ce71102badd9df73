import type { ApiHandler } from '../../dispatch-table.ts';
import { aclApis } from './acls.ts';
import type { AdminServices } from './admin-services.ts';
import { clientQuotaApis } from './client-quotas.ts';
import { delegationTokenApis } from './delegation-tokens.ts';
import { scramCredentialApis } from './scram-credentials.ts';

/**
 * Creates the ACL, SCRAM credential, delegation token and client quota handlers, which both brokers and
 * controllers serve.
 */
export function securityApis(services: AdminServices): ApiHandler[] {
  return [
    ...aclApis(services),
    ...scramCredentialApis(services),
    ...delegationTokenApis(services),
    ...clientQuotaApis(services),
  ];
}
