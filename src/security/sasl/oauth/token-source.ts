/**
 * Obtains a client's tokens from an identity provider, or from a file that another process keeps up to date.
 */
import { configError } from '../../../config/settings.ts';
import { readResource, type ResourceRequest, type Resources } from '../../../io/resources.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';
import { AccessTokenCache } from './access-token-cache.ts';
import { clientAssertionGrant } from './client-assertion.ts';
import { providerRequest, type SettingsReader } from './settings-reader.ts';
import { ownField, type JsonFields, parseJwt } from './jwt.ts';

const TOKEN_ENDPOINT_CONFIG = 'sasl.oauthbearer.token.endpoint.url';
const RETRIEVER_CLASS_CONFIG = 'sasl.oauthbearer.jwt.retriever.class';
const URL_ENCODE_CONFIG = 'sasl.oauthbearer.header.urlencode';
const JAVA_PACKAGE = 'org.apache.kafka.common.security.oauthbearer';
const JWT_BEARER_RETRIEVER = 'JwtBearerJwtRetriever';
const SUPPORTED_RETRIEVERS = ['DefaultJwtRetriever', 'ClientCredentialsJwtRetriever', JWT_BEARER_RETRIEVER];
/**
 * Matches OAuth error codes such as `invalid_client`. Other text from the provider may contain secrets and is
 * never reported.
 */
const ERROR_CODE = /^\w{1,50}$/;

/**
 * Returns the token for one authentication.
 * @throws Error if no token can be obtained. The message contains no secrets.
 */
export type TokenSource = () => Promise<string>;

/**
 * Creates a client's token source, or returns null if no token endpoint is configured.
 * @param options the JAAS login module's options.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function createTokenSource(
  ports: SecurityPorts,
  settings: SettingsReader,
  options: ReadonlyMap<string, string>,
): TokenSource | null {
  const request = providerRequest(settings, TOKEN_ENDPOINT_CONFIG, options);
  if (request === null) return null;
  const retriever = settings.get(RETRIEVER_CLASS_CONFIG).replace(`${JAVA_PACKAGE}.`, '');
  // A file URL ignores the retriever class. The file is reread for each authentication.
  if (request.url.startsWith('file:'))
    return async () => requireJwt(await fetchText(ports.resources, request), request.url);
  if (!SUPPORTED_RETRIEVERS.includes(retriever))
    throw configError([
      `${settings.nameOf(RETRIEVER_CLASS_CONFIG)} names an unsupported class; supported classes are ` +
        `${SUPPORTED_RETRIEVERS.join(', ')} in package ${JAVA_PACKAGE}`,
    ]);
  const usesJwtBearerGrant = retriever === JWT_BEARER_RETRIEVER;
  const grant = usesJwtBearerGrant
    ? clientAssertionGrant(ports, settings)
    : clientCredentialsGrant(settings, options);
  const retrieve = async () =>
    extractToken(await fetchText(ports.resources, { ...request, ...(await grant()) }));
  const cache = new AccessTokenCache(ports, retrieve, {
    windowFactor: settings.get('sasl.login.refresh.window.factor'),
    windowJitter: settings.get('sasl.login.refresh.window.jitter'),
    minPeriodMs: settings.get('sasl.login.refresh.min.period.seconds') * 1000,
    bufferMs: settings.get('sasl.login.refresh.buffer.seconds') * 1000,
  });
  return () => cache.current();
}

function requireJwt(text: string, url: string): string {
  const token = text.trim();
  if (parseJwt(token) === null) throw new Error(`${url} does not contain a JSON Web Token`);
  return token;
}

/** Supplies the client's credentials for a token request. */
export type Grant = () => Promise<Pick<ResourceRequest, 'form' | 'authorization'>>;

/** The `client_credentials` grant (RFC 6749, section 4.4). */
function clientCredentialsGrant(settings: SettingsReader, options: ReadonlyMap<string, string>): Grant {
  const secret = settings.get('sasl.oauthbearer.client.credentials.client.secret')?.reveal();
  const configured = {
    clientId: settings.get('sasl.oauthbearer.client.credentials.client.id') ?? options.get('clientId'),
    clientSecret: secret ?? options.get('clientSecret'),
  };
  const clientId = configured.clientId?.trim() ?? '';
  const clientSecret = configured.clientSecret?.trim() ?? '';
  if (clientId === '' || clientSecret === '')
    throw configError([
      `sasl.oauthbearer.client.credentials.client.${clientId === '' ? 'id' : 'secret'} must be set because ` +
        `${TOKEN_ENDPOINT_CONFIG} requires a client ID and secret`,
    ]);
  const scope = (settings.get('sasl.oauthbearer.scope') ?? options.get('scope') ?? '').trim();
  const form = new URLSearchParams({ grant_type: 'client_credentials', ...(scope !== '' && { scope }) });
  const urlEncode = settings.text(URL_ENCODE_CONFIG)?.trim().toLowerCase() ?? 'false';
  if (urlEncode !== 'true' && urlEncode !== 'false')
    throw configError([`${URL_ENCODE_CONFIG} must be true or false`]);
  const credentials = [clientId, clientSecret].map((part) =>
    urlEncode === 'true' ? formEncode(part) : part,
  );
  const authorization = `Basic ${Buffer.from(credentials.join(':')).toString('base64')}`;
  return async () => ({ form: form.toString(), authorization });
}

/** The encoding of RFC 6749, section 2.3.1. */
function formEncode(text: string): string {
  return new URLSearchParams({ '': text }).toString().slice('='.length);
}

/**
 * Returns the body of a successful response.
 * @throws Error if the request fails.
 */
export async function fetchText(resources: Resources, request: ResourceRequest): Promise<string> {
  const { status, text } = await readResource(resources, request);
  if (status === 200 || status === 201) return text;
  const error = ownField(parseJsonObject(text), 'error');
  const suffix = typeof error === 'string' && ERROR_CODE.test(error) ? ` (${error})` : '';
  throw new Error(`the token request failed: the identity provider responded with status ${status}${suffix}`);
}

function extractToken(text: string): string {
  const fields = parseJsonObject(text);
  // Like Kafka, fall back to the ID token if there is no access token.
  const token = [ownField(fields, 'access_token'), ownField(fields, 'id_token')].find(
    (value) => typeof value === 'string' && value.trim() !== '',
  );
  if (token === undefined) throw new Error("the identity provider's response has no access_token");
  return (token as string).trim();
}

function parseJsonObject(text: string): JsonFields {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as JsonFields) : {};
  } catch {
    return {};
  }
}
