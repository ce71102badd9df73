import type { ConfigReader } from './config-reader.ts';
import { configError } from './settings.ts';

/** Class name of Kafka's authorizer that stores ACLs in the cluster metadata. */
export const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';

/** Settings of the standard authorizer. They are not part of Kafka's broker config definitions. */
export const AuthorizerSetting = {
  SUPER_USERS: 'super.users',
  ALLOW_WITHOUT_ACL: 'allow.everyone.if.no.acl.found',
} as const;

export interface AuthorizerConfig {
  /** Principals that bypass all ACL checks, such as `User:admin`. */
  readonly superUsers: ReadonlySet<string>;
  /** Whether everyone may access a resource that has no ACLs. */
  readonly allowEveryoneIfNoAcl: boolean;
}

/**
 * Returns why the configured authorizer is unsupported, or null if it is the standard authorizer or none is
 * set.
 */
export function authorizerProblem(config: { get(name: 'authorizer.class.name'): string }): string | null {
  const name = config.get('authorizer.class.name').trim();
  if (name === '' || name === STANDARD_AUTHORIZER) return null;
  return (
    `Odradek does not load Java classes; allowed: ${STANDARD_AUTHORIZER}, or an empty value to disable ` +
    'authorization'
  );
}

/** A `ConfigReader` that also exposes settings without a config definition. */
interface SettingsReader extends ConfigReader {
  settingText(name: string): string | undefined;
}

/**
 * Returns the authorizer's configuration, or null if authorization is disabled.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function authorizerConfig(config: SettingsReader): AuthorizerConfig | null {
  if (config.get('authorizer.class.name').trim() === '') return null;
  const { SUPER_USERS, ALLOW_WITHOUT_ACL } = AuthorizerSetting;
  const superUsers = (config.settingText(SUPER_USERS) ?? '')
    .split(';')
    .map((user) => user.trim())
    .filter((user) => user !== '');
  const malformed = superUsers.find((user) => !/^[^:]+:./.test(user));
  if (malformed !== undefined) {
    const problem = `"${malformed}" is not a principal; use User:NAME and separate entries with semicolons`;
    throw configError([`${SUPER_USERS} = "${superUsers.join(';')}" is not valid; ${problem}`]);
  }
  const allowEveryone = (config.settingText(ALLOW_WITHOUT_ACL) ?? 'false').trim().toLowerCase();
  if (allowEveryone !== 'true' && allowEveryone !== 'false')
    throw configError([`${ALLOW_WITHOUT_ACL} = "${allowEveryone}" is not valid; allowed: true, false`]);
  return { superUsers: new Set(superUsers), allowEveryoneIfNoAcl: allowEveryone === 'true' };
}
