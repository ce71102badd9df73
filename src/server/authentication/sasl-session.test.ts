import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { TimerWheel } from '../../base/timer-wheel.ts';
import { API_VERSIONS, defineCall, METADATA } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import { nodeSecrets } from '../../io/node/node-secrets.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { MetadataRequest, MetadataResponse } from '../../protocol/messages/metadata.ts';
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../protocol/messages/sasl-authenticate.ts';
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/messages/sasl-handshake.ts';
import { OAuthServer } from '../../security/sasl/oauth/oauth-server.ts';
import { invalidToken } from '../../security/sasl/oauth/token-validator.ts';
import { PlainServer } from '../../security/sasl/plain-server.ts';
import type { ServerMechanism } from '../../security/sasl/server-mechanism.ts';
import { apiVersionsApi } from '../api/api-versions.ts';
import { saslApis } from '../api/sasl.ts';
import { Connection } from '../connections/connection.ts';
import { Counters } from '../counters.ts';
import { api, DispatchTable } from '../dispatch-table.ts';
import { OwnedFrame } from '../frame.ts';
import type { RequestContext } from '../request-context.ts';
import { SaslSession } from './sasl-session.ts';

const HANDSHAKE = defineCall(SaslHandshakeRequest, SaslHandshakeResponse);
const AUTHENTICATE = defineCall(SaslAuthenticateRequest, SaslAuthenticateResponse);
const DELAY_MS = 100;
const ANNA = { authBytes: Buffer.from('\0anna\0secret') };
const BEN = { authBytes: Buffer.from('\0ben\0secret') };
const USERS = new Map(['anna', 'ben'].map((user) => [user, 'secret']));

/** A connection to a listener with the PLAIN and PLAIN2 mechanisms, driven by a manual clock. */
class Client {
  nowMs = 1000;
  /** Whether the last request closed the connection, and whether its response was delayed. */
  isClosed = false;
  isDelayed = false;
  readonly #timers: { readonly atMs: number; readonly run: () => void }[] = [];
  readonly #table: DispatchTable;
  readonly connection: Connection;
  /** The logged reasons for authentication failures. */
  readonly failureReasons: unknown[] = [];
  #correlationId = 0;

  constructor(maxSessionMs = 0, createServer = (): ServerMechanism => new PlainServer(nodeSecrets, USERS)) {
    const monotonicMs = () => this.nowMs;
    const timerWheel = new TimerWheel({
      monotonicMs,
      schedule: (atMs, run) => {
        const timer = { atMs, run };
        this.#timers.push(timer);
        return timer;
      },
      cancel: (timer) =>
        void this.#timers.splice(
          this.#timers.findIndex((candidate) => candidate === timer),
          1,
        ),
    });
    const table = new DispatchTable({ counters: new Counters(), monotonicMs, requestTimeoutMs: 30_000 });
    this.#table = table;
    const image = () => MetadataImage.EMPTY;
    table.add(apiVersionsApi({ handlers: () => table.handlers(), image, kraftVersion: () => 0 }));
    for (const handler of saslApis()) table.add(handler);
    table.add(
      api({
        apiKey: ApiKey.METADATA,
        minVersion: 0,
        maxVersion: 13,
        request: MetadataRequest,
        response: MetadataResponse,
        handle: (context) => context.respond({ brokers: [], topics: [] }),
      }),
    );
    this.connection = new Connection(1, 'CLIENTS', { host: '127.0.0.1', port: 5 }, table, 0);
    const mechanism = { createServer, maxSessionMs };
    const session = new SaslSession(
      {
        sasl: { mechanisms: new Map(['PLAIN', 'PLAIN2'].map((name) => [name, mechanism])) },
        table,
        counters: new Counters(),
        timerWheel,
        monotonicMs,
        nowMs: monotonicMs,
        peerLogger: { ...nullLogger, warn: (_, fields) => void this.failureReasons.push(fields?.['reason']) },
        maxTokenBytes: 1000,
        failureDelayMs: DELAY_MS,
      },
      this.connection,
    );
    this.connection.sasl = session;
    this.connection.dispatcher = session;
  }

  /** Advances the clock and runs the timers that become due. */
  advance(ms: number): void {
    this.nowMs += ms;
    for (const timer of this.#timers.splice(0))
      if (timer.atMs <= this.nowMs) timer.run();
      else this.#timers.push(timer);
  }

  /** Sends a request. Returns the response, or the reason there is none. */
  request<Q, A>(call: Call<Q, A>, request: Q, version = call.maxVersion): A | string {
    const parts = call.encode(version, ++this.#correlationId, 'c', request) as Buffer[];
    const outcome = this.send(Buffer.concat(parts).subarray(4));
    return typeof outcome === 'string' ? outcome : call.decode(version, outcome, 4, outcome.length);
  }

  /** Sends a frame. Returns the response frame, or the reason there is none. */
  send(frame: Buffer): Buffer | string {
    const completed: RequestContext[] = [];
    const { dispatcher } = this.connection;
    const parsed = dispatcher.parse(this.connection, new OwnedFrame().set(frame), {
      onCompleted: (context) => completed.push(context),
      encode: (context, body) => this.#table.encode(context, body),
      onFrameReleased() {},
      onUnblocked() {},
      onFailed: (_, error) => assert.fail(String(error)),
    });
    if (typeof parsed === 'string') return 'malformed';
    dispatcher.handle(parsed);
    this.isDelayed = completed.length === 0;
    this.advance(this.isDelayed ? DELAY_MS + 1 : 0);
    const [context] = completed;
    assert.ok(context !== undefined, 'the request must complete');
    this.isClosed = context.outcome === 'close';
    return context.parts === null ? 'closed' : Buffer.concat(context.parts as Buffer[]);
  }

  authenticate(token = ANNA): SaslAuthenticateResponse | string {
    const response = this.request(HANDSHAKE, { mechanism: 'PLAIN' }, 1);
    assert.equal(typeof response === 'string' ? response : response.errorCode, ErrorCode.NONE);
    return this.request(AUTHENTICATE, token);
  }
}

const VERSIONS = { clientSoftwareName: 'c', clientSoftwareVersion: '1' };
const NO_TOPICS = { topics: [] };
const errorCodeOf = (response: { readonly errorCode: number } | string) =>
  typeof response === 'string' ? response : response.errorCode;

test('a client authenticates, is served under its principal, and cannot immediately authenticate again', () => {
  const client = new Client();
  assert.equal(errorCodeOf(client.request(API_VERSIONS, VERSIONS)), ErrorCode.NONE);
  const response = client.authenticate();
  assert.equal(errorCodeOf(response), ErrorCode.NONE);
  assert.equal(client.connection.principal, 'User:anna');
  assert.equal(typeof client.request(METADATA, NO_TOPICS), 'object');
  assert.equal(errorCodeOf(client.request(AUTHENTICATE, ANNA)), ErrorCode.ILLEGAL_SASL_STATE);
  client.advance(2000);
  assert.equal(errorCodeOf(client.request(HANDSHAKE, { mechanism: 'PLAIN' })), ErrorCode.ILLEGAL_SASL_STATE);
  assert.equal(client.isClosed, false);
});

test('out-of-sequence and malformed requests are rejected before authentication', () => {
  assert.equal(new Client().request(METADATA, NO_TOPICS), 'malformed');
  assert.equal(new Client().request(AUTHENTICATE, ANNA), 'malformed');
  assert.equal(new Client().send(Buffer.alloc(1001)), 'malformed');
  assert.equal(new Client().send(Buffer.alloc(0)), 'malformed');
  const repeatingClient = new Client();
  repeatingClient.request(API_VERSIONS, VERSIONS);
  assert.equal(repeatingClient.request(API_VERSIONS, VERSIONS), 'closed');
  const prematureClient = new Client();
  prematureClient.request(HANDSHAKE, { mechanism: 'PLAIN' }, 1);
  const response = prematureClient.request(API_VERSIONS, VERSIONS);
  assert.deepEqual([errorCodeOf(response), prematureClient.isClosed], [ErrorCode.ILLEGAL_SASL_STATE, true]);
});

test('a disabled mechanism or a wrong password gets a delayed response and closes the connection', () => {
  const unknownMechanismClient = new Client();
  const response = unknownMechanismClient.request(HANDSHAKE, { mechanism: 'GSSAPI' });
  assert.ok(typeof response !== 'string');
  assert.equal(response.errorCode, ErrorCode.UNSUPPORTED_SASL_MECHANISM);
  assert.deepEqual(
    [response.mechanisms, unknownMechanismClient.isClosed, unknownMechanismClient.isDelayed],
    [['PLAIN', 'PLAIN2'], true, true],
  );
  const wrongPasswordClient = new Client();
  assert.equal(
    errorCodeOf(wrongPasswordClient.authenticate({ authBytes: Buffer.from('\0anna\0x') })),
    ErrorCode.SASL_AUTHENTICATION_FAILED,
  );
  assert.deepEqual([wrongPasswordClient.isClosed, wrongPasswordClient.isDelayed], [true, true]);
  assert.equal(wrongPasswordClient.connection.principal, 'User:ANONYMOUS');
});

test('after SaslHandshake v0, tokens are sent without a request header', () => {
  const client = new Client();
  assert.equal(errorCodeOf(client.request(HANDSHAKE, { mechanism: 'PLAIN' }, 0)), ErrorCode.NONE);
  assert.deepEqual(client.send(ANNA.authBytes), Buffer.alloc(4));
  assert.equal(client.connection.principal, 'User:anna');
  const wrongPasswordClient = new Client();
  wrongPasswordClient.request(HANDSHAKE, { mechanism: 'PLAIN' }, 0);
  assert.deepEqual(
    [wrongPasswordClient.send(Buffer.from('x')), wrongPasswordClient.isDelayed],
    ['closed', true],
  );
});

test('an expiring session closes unless the same user re-authenticates with the same mechanism', () => {
  const lifetimeMs = 5000;
  const client = new Client(lifetimeMs);
  const first = client.authenticate();
  assert.equal(typeof first === 'string' ? first : Number(first.sessionLifetimeMs), lifetimeMs);
  assert.equal(
    errorCodeOf(client.authenticate()),
    ErrorCode.NONE,
    'the first re-authentication may be immediate',
  );
  assert.equal(
    errorCodeOf(client.request(HANDSHAKE, { mechanism: 'PLAIN' })),
    ErrorCode.ILLEGAL_SASL_STATE,
    'too early to re-authenticate',
  );
  client.advance(4000);
  assert.equal(errorCodeOf(client.authenticate()), ErrorCode.NONE);
  client.advance(4000);
  assert.equal(typeof client.request(METADATA, NO_TOPICS), 'object', 'the new session is valid');
  client.advance(4000);
  assert.equal(client.request(METADATA, NO_TOPICS), 'closed');

  const principalChangingClient = new Client(lifetimeMs);
  principalChangingClient.authenticate();
  principalChangingClient.advance(1000);
  const changed = principalChangingClient.authenticate(BEN);
  assert.equal(errorCodeOf(changed), ErrorCode.SASL_AUTHENTICATION_FAILED);
  assert.match((changed as SaslAuthenticateResponse).errorMessage ?? '', /User\.anna: User\.ben/);

  const mechanismChangingClient = new Client(lifetimeMs);
  mechanismChangingClient.authenticate();
  mechanismChangingClient.advance(1000);
  mechanismChangingClient.request(HANDSHAKE, { mechanism: 'PLAIN2' });
  assert.equal(
    errorCodeOf(mechanismChangingClient.request(AUTHENTICATE, ANNA)),
    ErrorCode.SASL_AUTHENTICATION_FAILED,
  );
});

test('credentials that expire in the far future or never are accepted', () => {
  for (const expiresAtMs of [1e17, Number.POSITIVE_INFINITY]) {
    const identity = { principal: 'User:anna', isTokenAuthenticated: false, expiresAtMs };
    const complete = { kind: 'complete', token: Buffer.alloc(0), identity } as const;
    const client = new Client(0, () => ({ step: (_, done) => done(complete) }));
    assert.equal(errorCodeOf(client.authenticate()), ErrorCode.NONE);
    assert.equal(typeof client.request(METADATA, NO_TOPICS, 1), 'object');
  }
});

test('the reason for a rejected token is logged even if the client ignores the error challenge', () => {
  const client = new Client(0, () => new OAuthServer((_, done) => done(invalidToken('it has expired'))));
  const { failureReasons } = client;
  client.authenticate({ authBytes: Buffer.from('n,,\u0001auth=Bearer a.b.\u0001\u0001') });
  assert.deepEqual(failureReasons, []);
  client.request(METADATA, NO_TOPICS);
  assert.deepEqual([failureReasons, client.isClosed], [['it has expired'], true]);
});
