/** Builds both sides of GSSAPI from the options of Java's `Krb5LoginModule` and `sasl.kerberos.*`. */
import { assert } from '../../../base/assert.ts';
import { configError } from '../../../config/settings.ts';
import { entryForMechanism, KERBEROS_LOGIN_MODULE } from '../../../config/sources/jaas-file.ts';
import type { JaasEntry } from '../../../config/sources/jaas-parser.ts';
import { type Kerberos, KerberosError, type KerberosInitiator, type Keytab } from '../../../io/kerberos.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';
import type { SaslClient } from '../../peer-security.ts';
import type { MechanismSettings } from '../mechanism-settings.ts';
import type { SettingsReader } from '../oauth/settings-reader.ts';
import type { ServerMechanism } from '../server-mechanism.ts';
import { GssapiClient } from './gssapi-client.ts';
import { GssapiServer } from './gssapi-server.ts';
import { parsePrincipalRules, type ShortNamer } from './principal-rules.ts';

const RULES = 'sasl.kerberos.principal.to.local.rules';
const SERVICE_NAME = 'sasl.kerberos.service.name';
/** librdkafka's default. Kafka's Java client has none. */
const DEFAULT_SERVICE = 'kafka';

/** @throws BrokerError `CONFIG_INVALID` */
export function gssapiServerFactory(
  ports: SecurityPorts,
  settings: MechanismSettings,
): () => ServerMechanism {
  const login = settings.serverLoginModule();
  if (login === null)
    throw configError([
      `sasl.enabled.mechanisms includes GSSAPI (the default), so ${settings.jaasConfigName} or the JAAS ` +
        'file must have a Krb5LoginModule; add one, or enable other mechanisms instead',
    ]);
  const shortName = shortNamerOf(settings);
  const keytab = settings.withJaasErrorContext(() => {
    checkModule(login);
    if (!isEnabled(login, 'useKeyTab')) throw new Error('a listener requires the option useKeyTab=true');
    return keytabOf(login);
  });
  const accept = withKerberos(ports, (kerberos) => kerberos.acceptor(keytab));
  return () => new GssapiServer(accept, shortName);
}

/**
 * @throws BrokerError `CONFIG_INVALID` if the library or the credentials are unavailable
 * @throws Error if the login module is invalid
 */
export function gssapiClientFactory(
  ports: SecurityPorts,
  settings: SettingsReader,
  login: JaasEntry,
): () => SaslClient {
  checkModule(login);
  const configured = settings.get(SERVICE_NAME);
  const service = login.options.get('serviceName') || configured || DEFAULT_SERVICE;
  if (configured && configured !== service)
    throw new Error(`serviceName="${service}" conflicts with ${settings.nameOf(SERVICE_NAME)}=${configured}`);
  const initiate = withKerberos(ports, (kerberos) => initiatorOf(kerberos, settings, login));
  return () => new GssapiClient(initiate, service);
}

function initiatorOf(kerberos: Kerberos, settings: SettingsReader, login: JaasEntry): KerberosInitiator {
  const principal = login.options.get('principal') || null;
  const usesCache = isEnabled(login, 'useTicketCache');
  const fromCache = (): KerberosInitiator =>
    kerberos.cacheInitiator({ principal, path: pathOption(login, 'ticketCache') });
  // If both are enabled they give the same principal, and the keytab is preferred because it never expires.
  if (isEnabled(login, 'useKeyTab') && (principal !== null || !usesCache)) {
    try {
      return kerberos.keytabInitiator(keytabOf(login), {
        windowFactor: settings.get('sasl.kerberos.ticket.renew.window.factor'),
        jitter: settings.get('sasl.kerberos.ticket.renew.jitter'),
        minIntervalMs: settings.get('sasl.kerberos.min.time.before.relogin'),
      });
    } catch (error) {
      if (!usesCache || !(error instanceof KerberosError)) throw error;
      return withKeytabProblem(fromCache(), error.message);
    }
  }
  if (!usesCache)
    throw new Error('Krb5LoginModule requires the option useKeyTab=true or useTicketCache=true');
  return fromCache();
}

/** If the ticket cache fails too, the keytab is probably what needs fixing. */
function withKeytabProblem(initiate: KerberosInitiator, problem: string): KerberosInitiator {
  return (service, host) =>
    initiate(service, host).catch(({ code, message }: KerberosError) => {
      throw new KerberosError(code, `${message} (${problem})`);
    });
}

function withKerberos<Result>({ kerberos }: SecurityPorts, use: (kerberos: Kerberos) => Result): Result {
  assert(kerberos !== undefined, 'GSSAPI requires the Kerberos port');
  try {
    return use(kerberos);
  } catch (error) {
    throw error instanceof KerberosError ? configError([`GSSAPI: ${error.message}`]) : error;
  }
}

function shortNamerOf(settings: MechanismSettings): ShortNamer {
  try {
    return parsePrincipalRules(settings.get(RULES));
  } catch (error) {
    throw configError([`${settings.nameOf(RULES)} is not valid; ${(error as Error).message}`]);
  }
}

function checkModule(login: JaasEntry): void {
  if (entryForMechanism([login], 'GSSAPI') === null)
    throw new Error(`GSSAPI, the default mechanism, requires ${KERBEROS_LOGIN_MODULE}, not ${login.module}`);
}

function keytabOf(login: JaasEntry): Keytab {
  const principal = login.options.get('principal');
  if (!principal) throw new Error('useKeyTab=true requires the option principal="..."');
  return { principal, path: pathOption(login, 'keyTab') };
}

function isEnabled({ options }: JaasEntry, name: string): boolean {
  return options.get(name)?.toLowerCase() === 'true';
}

function pathOption({ options }: JaasEntry, name: string): string | null {
  return options.get(name)?.replace(/^file:(\/\/)?/i, '') || null;
}
