import { authorizerConfig } from '../../config/authorizer-config.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { allowAll, type Authorizer } from '../authorizer.ts';
import { AuditLog, type AuditOptions } from './audit-log.ts';
import { StandardAuthorizer } from './standard-authorizer.ts';

/**
 * Creates the authorizer selected by `authorizer.class.name`, backed by the latest metadata image.
 * @param audit where to log denials and administrative requests, or null to disable auditing.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function createAuthorizer(
  config: BrokerConfig,
  metadataCache: { readonly image: MetadataImage },
  audit: AuditOptions | null = null,
): Authorizer {
  const settings = authorizerConfig(config);
  if (settings === null) return allowAll;
  return new StandardAuthorizer(settings, metadataCache, audit === null ? null : new AuditLog(audit));
}
