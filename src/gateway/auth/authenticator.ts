/** Turns a user's Kafka credentials into client options, and verifies them by connecting to the cluster. */
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { ClientOptions } from '../../client/cluster.ts';
import { readIdentity, subjectLine } from '../../io/node/tls/keystores.ts';
import type { TlsKeyStore, TlsReport } from '../../io/tls.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { clientSecurity } from '../../security/client-security.ts';
import type { PeerSecurity, SaslClient } from '../../security/peer-security.ts';
import { OAuthClient } from '../../security/sasl/oauth/oauth-client.ts';
import { PlainClient } from '../../security/sasl/plain-client.ts';
import { ScramClient } from '../../security/sasl/scram-client.ts';
import { SCRAM_MECHANISMS } from '../../security/sasl/scram.ts';
import type { Credentials, SessionInfo } from '../api/session-model.ts';
import type { ClusterAccess, ClusterListener } from '../config.ts';
import { PASSWORD_MECHANISMS, signInProblem } from '../host/cluster-access.ts';
import { ApiError } from '../http/api-error.ts';
import { Caller, type GatewayPorts } from './caller.ts';

const CLIENT_ID = 'odradek-gateway';

export function clientOptionsFor(listener: ClusterListener, security: PeerSecurity): ClientOptions {
  const { bootstrap, brokerAddresses = new Map<number, string>() } = listener;
  return { bootstrap, brokerAddresses, security, clientId: CLIENT_ID };
}

export class Authenticator {
  readonly methods: SessionInfo['signInMethods'];
  /** The caller of every request if the cluster does not authenticate its clients, and otherwise null. */
  readonly anonymous: Caller | null = null;
  readonly #ports: GatewayPorts;
  readonly #mechanisms: readonly string[] = [];
  /** Options with TLS settings but without an identity. */
  readonly #sasl: ClientOptions | null = null;
  readonly #ssl: ClientOptions | null = null;

  /** @throws BrokerError if the client properties are invalid */
  constructor(access: ClusterAccess, ports: GatewayPorts, report: TlsReport) {
    const transport = (listener: ClusterListener): ClientOptions => {
      const protocol = listener.properties.get('security.protocol') ?? '';
      const properties = new Map(listener.properties).set(
        'security.protocol',
        protocol.replace(/SASL_/i, ''),
      );
      return clientOptionsFor(listener, clientSecurity(ports, properties, report, providerSources()));
    };
    this.#ports = ports;
    if ('anonymous' in access) this.anonymous = new Caller(null, ports, transport(access.anonymous));
    else {
      this.#mechanisms = access.sasl?.mechanisms ?? [];
      this.#sasl = access.sasl === null ? null : transport(access.sasl);
      this.#ssl = access.ssl === null ? null : transport(access.ssl);
    }
    this.methods = [
      ...(PASSWORD_MECHANISMS.some((name) => this.#mechanisms.includes(name)) ? (['password'] as const) : []),
      ...(this.#mechanisms.includes('OAUTHBEARER') ? (['token'] as const) : []),
      ...(this.#ssl === null ? [] : (['certificate'] as const)),
    ];
    const problem = signInProblem(access);
    if (problem !== null) throw new BrokerError('CONFIG_INVALID', problem);
  }

  /**
   * Returns a connected caller.
   * @throws ApiError 401 if the cluster rejects the credentials
   * @throws ClientError if the cluster is unreachable
   */
  async authenticate(credentials: Credentials): Promise<Caller> {
    if (!this.methods.includes(credentials.method))
      throw unauthenticated(`This cluster does not accept a ${credentials.method}`);
    let reason = 'the cluster has no matching SASL mechanism enabled';
    for (const createCaller of this.#candidates(credentials)) {
      const caller = createCaller();
      try {
        await caller.admin.probe();
        return caller;
      } catch (error) {
        caller.close();
        if (!(error instanceof ClientError)) throw error;
        if (error.errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM) continue;
        if (!isRejection(error, credentials)) throw error;
        reason = REJECTIONS[credentials.method];
      }
    }
    throw unauthenticated(`Authentication failed: ${reason}`);
  }

  #candidates(credentials: Credentials): (() => Caller)[] {
    if (credentials.method === 'certificate') {
      // A rejection looks like a broker that shuts down, which a second attempt tells apart.
      const certificateCaller = (): Caller => this.#certificateCaller(credentials.pem);
      return [certificateCaller, certificateCaller];
    }
    const options = this.#sasl as ClientOptions;
    const saslCaller = (name: string, createSaslClient: () => SaslClient): Caller =>
      new Caller(name, this.#ports, {
        ...options,
        security: { tls: options.security?.tls ?? null, createSaslClient },
      });
    if (credentials.method === 'token') {
      const { token } = credentials;
      // RFC 6750's syntax. Other characters could add fields to the SASL message.
      if (!/^[\w.~+/-]+=*$/.test(token)) throw unauthenticated('The token is malformed');
      return [() => saslCaller(tokenName(token), () => new OAuthClient(() => token, new Map()))];
    }
    const { username: user, password } = credentials;
    if (`${user}${password}`.includes('\0')) throw unauthenticated('The credentials contain a NUL character');
    return PASSWORD_MECHANISMS.filter((name) => this.#mechanisms.includes(name)).map((name) => {
      const scram = SCRAM_MECHANISMS.find((mechanism) => mechanism.name === name);
      const createClient = (): SaslClient =>
        scram === undefined
          ? new PlainClient(user, password)
          : new ScramClient(this.#ports.secrets, scram, { user, password, isToken: false });
      return () => saslCaller(user, createClient);
    });
  }

  #certificateCaller(pem: string): Caller {
    const options = this.#ssl as ClientOptions;
    const tls = options.security?.tls as NonNullable<PeerSecurity['tls']>;
    const keyStore: TlsKeyStore = {
      type: 'PEM',
      path: null,
      password: null,
      certificates: pem,
      key: pem,
      keyPassword: null,
    };
    let name: string;
    try {
      name = subjectLine(readIdentity(keyStore).chain[0]);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      throw unauthenticated('Expected a PEM certificate together with its unencrypted private key');
    }
    const settings = { ...tls.settings(), keyStore };
    return new Caller(name, this.#ports, {
      ...options,
      security: {
        tls: { ...tls, settings: () => settings, report: () => undefined },
        createSaslClient: null,
      },
    });
  }
}

const REJECTIONS: Readonly<Record<Credentials['method'], string>> = {
  password: 'invalid user name or password',
  token: 'the token is invalid or has expired',
  certificate: 'the cluster rejected the certificate',
};

function isRejection(error: ClientError, { method }: Credentials): boolean {
  if (method !== 'certificate') return error.errorCode === ErrorCode.SASL_AUTHENTICATION_FAILED;
  // With TLS 1.3, the client's handshake completes before the server checks its certificate.
  return error.reason === 'CONNECTION_CLOSED' || /local certificate|client certificate/.test(error.message);
}

/** The subject of a JWT, for display. The cluster determines the actual principal. */
function tokenName(token: string): string {
  try {
    const { sub } = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as {
      sub?: unknown;
    };
    return typeof sub === 'string' ? sub : 'token';
  } catch {
    return 'token';
  }
}

export function unauthenticated(message: string): ApiError {
  return new ApiError(401, 'UNAUTHENTICATED', message);
}
