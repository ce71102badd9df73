/** Builds the client properties with which a principal can connect. Secrets and paths are placeholders. */
import { ErrorCode } from '../../../base/errors.ts';
import { describeScramUsers } from '../../../client/admin/scram-users.ts';
import { ClientError } from '../../../client/client-error.ts';
import { formatAddress } from '../../../config/endpoints.ts';
import { KERBEROS_LOGIN_MODULE } from '../../../config/sources/jaas-file.ts';
import { quoteJaas } from '../../../config/sources/jaas-parser.ts';
import { formatProperties } from '../../../config/sources/properties.ts';
import type { Caller } from '../../auth/caller.ts';
import type { ClusterAccess, ClusterListener } from '../../config.ts';
import type { ClientConfig, ClientConfigQuery } from './model.ts';

const MAX_BOOTSTRAP_SERVERS = 3;
const LOGIN_PACKAGE = 'org.apache.kafka.common.security';

type Properties = Readonly<Record<string, string>>;

/** The properties whose names differ between the clients. */
interface Dialects {
  readonly java: Properties;
  readonly librdkafka: Properties;
}

interface Method extends Dialects {
  readonly name: string;
  readonly listener: ClusterListener;
}

const NONE: Dialects = { java: {}, librdkafka: {} };
const PRIVATE_CA: Dialects = {
  java: { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': '<CA_FILE>' },
  librdkafka: { 'ssl.ca.location': '<CA_FILE>' },
};
const CERTIFICATE: Dialects = {
  java: { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': '<CERTIFICATE_AND_KEY_FILE>' },
  librdkafka: {
    'ssl.certificate.location': '<CERTIFICATE_AND_KEY_FILE>',
    'ssl.key.location': '<CERTIFICATE_AND_KEY_FILE>',
  },
};
const OAUTH: Dialects = {
  java: {
    'sasl.oauthbearer.token.endpoint.url': '<TOKEN_URL>',
    'sasl.login.callback.handler.class': `${LOGIN_PACKAGE}.oauthbearer.OAuthBearerLoginCallbackHandler`,
    'sasl.jaas.config': `${LOGIN_PACKAGE}.oauthbearer.OAuthBearerLoginModule required clientId="<CLIENT_ID>" clientSecret="<CLIENT_SECRET>";`,
  },
  librdkafka: {
    'sasl.oauthbearer.token.endpoint.url': '<TOKEN_URL>',
    'sasl.oauthbearer.method': 'oidc',
    'sasl.oauthbearer.client.id': '<CLIENT_ID>',
    'sasl.oauthbearer.client.secret': '<CLIENT_SECRET>',
  },
};
const KERBEROS: Dialects = {
  java: {
    'sasl.kerberos.service.name': '<SERVICE_NAME>',
    'sasl.jaas.config': `${KERBEROS_LOGIN_MODULE} required useKeyTab=true keyTab="<KEYTAB_FILE>" principal="<PRINCIPAL>";`,
  },
  librdkafka: {
    'sasl.kerberos.service.name': '<SERVICE_NAME>',
    'sasl.kerberos.keytab': '<KEYTAB_FILE>',
    'sasl.kerberos.principal': '<PRINCIPAL>',
  },
};

/** Returns a configuration for each way to authenticate, starting with the most likely one. */
export async function buildClientConfigs(
  caller: Caller,
  access: ClusterAccess,
  { principal, groupId, transactionalId }: ClientConfigQuery,
): Promise<ClientConfig[]> {
  const user = principal === 'User:*' ? '<USER>' : principal.replace(/^User:/, '');
  const stored = await scramMechanisms(caller, user);
  const { brokers } = await caller.admin.describeCluster();
  const isLikely = ({ name }: Method): boolean =>
    name === 'Certificate' ? user.includes('=') : stored?.includes(name) === true;
  const methods = methodsOf(access, user).sort((a, b) => Number(isLikely(b)) - Number(isLikely(a)));
  return methods.map((method) => {
    const { bootstrap, properties } = method.listener;
    // Brokers advertise only the listener that the caller is connected to.
    const isCallers = bootstrap.join() === caller.clientOptions.bootstrap.join();
    const servers = isCallers ? brokers.map(formatAddress).sort() : bootstrap;
    const protocol = properties.get('security.protocol')?.trim().toUpperCase() ?? 'PLAINTEXT';
    const uses = (prefix: string): boolean =>
      protocol.endsWith('SSL') && [...properties.keys()].some((name) => name.startsWith(prefix));
    const entries = (client: keyof Dialects): [string, string][] =>
      Object.entries({
        'bootstrap.servers': servers.slice(0, MAX_BOOTSTRAP_SERVERS).join(),
        'security.protocol': protocol,
        ...(uses('ssl.truststore.') && PRIVATE_CA[client]),
        ...(uses('ssl.keystore.') && CERTIFICATE[client]),
        ...(protocol.startsWith('SASL_') && { 'sasl.mechanism': method.name }),
        ...method[client],
        ...(groupId !== undefined && { 'group.id': groupId }),
        ...(transactionalId !== undefined && { 'transactional.id': transactionalId }),
      });
    return {
      authentication: method.name,
      isCredentialMissing:
        method.name.startsWith('SCRAM-') && principal !== 'User:*' && stored?.includes(method.name) === false,
      // Separators need no escape in a value.
      java: formatProperties(entries('java')).replace(/\\(.)/g, (escape, char: string) =>
        ':='.includes(char) ? char : escape,
      ),
      librdkafka: entries('librdkafka')
        .map(([name, value]) => `${name}=${value}\n`)
        .join(''),
    };
  });
}

function methodsOf(access: ClusterAccess, user: string): Method[] {
  if ('anonymous' in access) return [{ name: 'None', listener: access.anonymous, ...NONE }];
  const { sasl, ssl } = access;
  const methods = sasl?.mechanisms.flatMap((name): Method[] => {
    if (name === 'OAUTHBEARER') return [{ name, listener: sasl, ...OAUTH }];
    if (name === 'GSSAPI') return [{ name, listener: sasl, ...KERBEROS }];
    if (name !== 'PLAIN' && !name.startsWith('SCRAM-')) return [];
    const login = `${LOGIN_PACKAGE}.${name === 'PLAIN' ? 'plain.Plain' : 'scram.Scram'}LoginModule`;
    const java = {
      'sasl.jaas.config': `${login} required username=${quoteJaas(user)} password="<PASSWORD>";`,
    };
    return [
      { name, listener: sasl, java, librdkafka: { 'sasl.username': user, 'sasl.password': '<PASSWORD>' } },
    ];
  });
  return [
    ...(methods ?? []),
    ...(ssl === null ? [] : [{ name: 'Certificate', listener: ssl, ...CERTIFICATE }]),
  ];
}

/** Returns null if the caller may not describe users. */
async function scramMechanisms({ admin }: Caller, user: string): Promise<string[] | null> {
  try {
    const [described] = await describeScramUsers(admin, [user]);
    return described?.credentials.map(({ mechanism }) => mechanism) ?? [];
  } catch (error) {
    if (!(error instanceof ClientError) || error.retriable) throw error;
    return error.errorCode === ErrorCode.RESOURCE_NOT_FOUND ? [] : null;
  }
}
