/**
 * The `jwt-bearer` grant (RFC 7523), in which a client authenticates with a JWT that it has signed itself.
 */
import { pathToFileURL } from 'node:url';
import { configError } from '../../../config/settings.ts';
import { readResource, type ResourceRequest, type Resources } from '../../../io/resources.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';
import type { SettingsReader } from './settings-reader.ts';

const KEY_FILE_CONFIG = 'sasl.oauthbearer.assertion.private.key.file';
const TEMPLATE_FILE_CONFIG = 'sasl.oauthbearer.assertion.template.file';
const GRANT_TYPE = 'urn:ietf:params:oauth:grant-type:jwt-bearer';

/**
 * The contents of the template file. Its claims override the configured ones, and generated claims override
 * both.
 */
interface Template {
  readonly header?: Readonly<Record<string, unknown>>;
  readonly payload?: Readonly<Record<string, unknown>>;
}

/**
 * Returns a grant that signs a new assertion, or rereads the assertion file, for each token request.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function clientAssertionGrant(
  ports: SecurityPorts,
  settings: SettingsReader,
): () => Promise<Pick<ResourceRequest, 'form' | 'authorization'>> {
  const assertion = assertionSource(ports, settings);
  const scope = settings.get('sasl.oauthbearer.scope')?.trim() ?? '';
  return async () => {
    const fields = { grant_type: GRANT_TYPE, assertion: await assertion(), ...(scope !== '' && { scope }) };
    return { form: new URLSearchParams(fields).toString(), authorization: null };
  };
}

function assertionSource(ports: SecurityPorts, settings: SettingsReader): () => Promise<string> {
  const assertionFile = settings.get('sasl.oauthbearer.assertion.file');
  if (assertionFile !== null) return async () => (await readFileText(ports.resources, assertionFile)).trim();
  const keyFile = settings.get(KEY_FILE_CONFIG);
  if (keyFile === null) throw configError([`${KEY_FILE_CONFIG} must be set to sign client assertions`]);
  if (settings.get('sasl.oauthbearer.assertion.private.key.passphrase') !== null)
    throw configError([`${KEY_FILE_CONFIG} must contain a key without a passphrase`]);
  const templateFile = settings.get(TEMPLATE_FILE_CONFIG);
  const algorithm = settings.get('sasl.oauthbearer.assertion.algorithm').toUpperCase();
  return async () => {
    const template =
      templateFile === null ? {} : parseTemplate(await readFileText(ports.resources, templateFile));
    const { importPKCS8, SignJWT } = await import('jose');
    const key = await importPKCS8(await readFileText(ports.resources, keyFile), algorithm);
    return await new SignJWT({
      ...configuredClaims(settings),
      ...template.payload,
      ...generatedClaims(ports, settings),
    })
      .setProtectedHeader({ ...template.header, alg: algorithm, typ: 'JWT' })
      .sign(key);
  };
}

function configuredClaims(settings: SettingsReader): Record<string, string> {
  const claims = {
    aud: settings.get('sasl.oauthbearer.assertion.claim.aud'),
    iss: settings.get('sasl.oauthbearer.assertion.claim.iss'),
    sub: settings.get('sasl.oauthbearer.assertion.claim.sub'),
  };
  return Object.fromEntries(
    Object.entries(claims).flatMap(([name, value]) => (value === null ? [] : [[name, value]])),
  );
}

function generatedClaims(
  { clock, secrets }: SecurityPorts,
  settings: SettingsReader,
): Record<string, string | number> {
  const now = Math.floor(clock.wallMs() / 1000);
  return {
    iat: now,
    exp: now + settings.get('sasl.oauthbearer.assertion.claim.exp.seconds'),
    nbf: now - settings.get('sasl.oauthbearer.assertion.claim.nbf.seconds'),
    ...(settings.get('sasl.oauthbearer.assertion.claim.jti.include') && {
      jti: secrets.random(16).toString('hex'),
    }),
  };
}

function parseTemplate(text: string): Template {
  try {
    return JSON.parse(text) as Template;
  } catch {
    throw new Error(`the file in ${TEMPLATE_FILE_CONFIG} is not valid JSON`);
  }
}

async function readFileText(resources: Resources, path: string): Promise<string> {
  const request: ResourceRequest = {
    url: pathToFileURL(path).href,
    form: null,
    authorization: null,
    tls: null,
    connectTimeoutMs: 0,
    readTimeoutMs: 0,
    retryBackoffMs: 0,
    maxRetryMs: 0,
  };
  return (await readResource(resources, request)).text;
}
