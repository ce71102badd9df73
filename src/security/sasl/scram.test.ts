import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SaslClient } from '../peer-security.ts';
import { SCRAM_MECHANISMS, saltPassword, type ScramMechanism, deriveScramKeys } from './scram.ts';
import { nodeSecrets } from '../../io/node/node-secrets.ts';
import { ScramClient } from './scram-client.ts';
import { type AccountLookup, ScramServer } from './scram-server.ts';
import type { ServerStep } from './server-mechanism.ts';
import { refuseWellKnownPassword } from './well-known-password.ts';

const [SHA_256, SHA_512] = SCRAM_MECHANISMS as readonly [ScramMechanism, ScramMechanism];
const SALT = Buffer.from('salt of anna');

/** Returns a lookup with a single user. */
async function accounts(
  mechanism: ScramMechanism,
  user = 'anna',
  password = 'anna-secret',
): Promise<AccountLookup> {
  const salted = await saltPassword(nodeSecrets, mechanism.hash, password, {
    salt: SALT,
    iterations: 4096,
  });
  const credential = {
    salt: SALT,
    iterations: 4096,
    ...deriveScramKeys(nodeSecrets, mechanism.hash, salted),
  };
  const identity = { principal: `User:${user}`, isTokenAuthenticated: false, expiresAtMs: null };
  return (_, name, isToken, done) => done(name === user && !isToken ? { credential, identity } : null);
}

function runStep(server: ScramServer, token: Buffer | string): ServerStep {
  const steps: ServerStep[] = [];
  server.step(Buffer.from(token), (step) => steps.push(step));
  assert.equal(steps.length, 1);
  return steps[0] as ServerStep;
}

const respondTo = (client: SaslClient, challenge: Buffer) =>
  new Promise<Buffer | null | Error>((resolve) => {
    client.evaluateChallenge(challenge, resolve);
  });

/** Runs the exchange until it completes or fails. */
async function exchange(server: ScramServer, client: SaslClient): Promise<ServerStep | Error> {
  let token = client.initialResponse();
  for (;;) {
    const step = await new Promise<ServerStep>((done) => server.step(token, done));
    if (step.kind === 'rejected' || step.kind === 'aborted') return step;
    const response = await respondTo(client, step.token ?? assert.fail('SCRAM ends with a server token'));
    if (response instanceof Error) return response;
    if (response === null) return step;
    token = response;
  }
}

test('a correct password authenticates with both mechanisms, even if the username needs escaping', async () => {
  for (const mechanism of SCRAM_MECHANISMS) {
    const user = 'a=b,c ü';
    const server = new ScramServer(nodeSecrets, mechanism, await accounts(mechanism, user));
    const client = new ScramClient(nodeSecrets, mechanism, { user, password: 'anna-secret', isToken: false });
    const step = await exchange(server, client);
    assert.ok(!(step instanceof Error) && step.kind === 'complete', JSON.stringify(step));
    assert.equal(step.identity.principal, `User:${user}`);
  }
});

test("Bitnami's default password is refused, unless it is accepted for that user", async () => {
  for (const mechanism of SCRAM_MECHANISMS) {
    const logIn = async (stored: string, password: string, acceptedUsers: string[]) => {
      const lookup = refuseWellKnownPassword(
        nodeSecrets,
        await accounts(mechanism, 'user', stored),
        acceptedUsers,
      );
      const client = new ScramClient(nodeSecrets, mechanism, { user: 'user', password, isToken: false });
      return JSON.stringify(await exchange(new ScramServer(nodeSecrets, mechanism, lookup), client));
    };
    assert.match(
      await logIn('bitnami', 'bitnami', ['other']),
      /"rejected".*odradek users.*odradek\.accept\.bitnami\.password/,
    );
    assert.match(await logIn('bitnami', 'guess', []), /"rejected","message":null/);
    assert.match(await logIn('bitnami', 'bitnami', ['user']), /"complete"/);
    assert.match(await logIn('own', 'own', []), /"complete"/);
  }
});

test('an unknown user is rejected at the same step and with the same message as a wrong password', async () => {
  const findAccount = await accounts(SHA_512);
  const steps = [];
  for (const user of ['anna', 'nobody']) {
    const server = new ScramServer(nodeSecrets, SHA_512, findAccount);
    const client = new ScramClient(nodeSecrets, SHA_512, { user, password: 'guess', isToken: false });
    const challenge = runStep(server, client.initialResponse());
    assert.equal(challenge.kind, 'challenge');
    const proof = await respondTo(client, (challenge as { readonly token: Buffer }).token);
    steps.push(runStep(server, proof as Buffer));
  }
  assert.deepEqual(steps, [
    { kind: 'rejected', message: null },
    { kind: 'rejected', message: null },
  ]);
});

test('an unknown user gets the same salt on every attempt', async () => {
  const findAccount = await accounts(SHA_256);
  const salts = ['ghost', 'ghost', 'other'].map((user) => {
    const step = runStep(new ScramServer(nodeSecrets, SHA_256, findAccount), `n,,n=${user},r=abc`);
    return /,s=([^,]+),/.exec((step as { readonly token: Buffer }).token.toString())?.[1];
  });
  assert.equal(salts[0], salts[1]);
  assert.notEqual(salts[0], salts[2]);
});

test("an unknown user's challenge resembles that of a credential created by Kafka's tools", () => {
  const samples = [{ salt: Buffer.from('1b2c3d4e5f6g7h8i9j0k1l2m3n'), iterations: 8192 }];
  const server = new ScramServer(nodeSecrets, SHA_256, (_mechanism, _user, _isToken, done) =>
    done(null, samples),
  );
  const { token } = runStep(server, 'n,,n=ghost,r=abc') as { readonly token: Buffer };
  const [, salt = '', iterations] = /,s=([^,]+),i=(\d+)$/.exec(token.toString()) ?? [];
  assert.match(Buffer.from(salt, 'base64').toString(), /^[\da-z]{26}$/);
  assert.equal(iterations, '8192');
});

test('rejects a client-final message with a wrong nonce, a wrong GS2 header or a malformed proof', async () => {
  const mutations: readonly ((text: string) => string)[] = [
    (text) => text.replace(/r=[^,]+/, 'r=abc'),
    (text) => text.replace(/r=([^,]+)/, 'r=$1x'),
    (text) => text.replace('r=', 'r=x'),
    (text) => text.replace('c=biws', 'c=eSws'),
    (text) => text.replace(/p=.*/, 'p=AAAA'),
    () => '',
  ];
  for (const mutate of mutations) {
    const server = new ScramServer(nodeSecrets, SHA_256, await accounts(SHA_256));
    const client = new ScramClient(nodeSecrets, SHA_256, {
      user: 'anna',
      password: 'anna-secret',
      isToken: false,
    });
    const challenge = runStep(server, client.initialResponse()) as { readonly token: Buffer };
    const proof = (await respondTo(client, challenge.token)) as Buffer;
    assert.equal(runStep(server, mutate(proof.toString())).kind, 'rejected', String(mutate));
  }
});

test('rejects a different authorization ID and malformed client-first messages', async () => {
  const findAccount = await accounts(SHA_256);
  const step = runStep(new ScramServer(nodeSecrets, SHA_256, findAccount), 'n,a=admin,n=anna,r=abc');
  assert.match((step as { readonly message: string }).message, /authorization id that is different/);
  assert.equal(
    runStep(new ScramServer(nodeSecrets, SHA_256, findAccount), 'n,a=anna,n=anna,r=abc').kind,
    'challenge',
  );
  for (const text of [
    'y,,n=anna,r=abc',
    'p=tls-unique,,n=anna,r=abc',
    'n,,n=anna',
    '',
    'n,,n=a=b,r=abc',
    'n,,m=x,n=anna,r=abc',
    'n,,n=anna,r=abc,m=x',
  ])
    assert.equal(runStep(new ScramServer(nodeSecrets, SHA_256, findAccount), text).kind, 'rejected', text);
});

test('the client rejects a bad nonce, too few iterations and an invalid server signature', async () => {
  const client = new ScramClient(nodeSecrets, SHA_256, {
    user: 'anna',
    password: 'anna-secret',
    isToken: false,
  });
  const nonce = /r=(.*)/.exec(client.initialResponse().toString())?.[1] ?? '';
  const invalidChallenges: readonly (readonly [string, RegExp])[] = [
    [`r=other,s=c2FsdA==,i=4096`, /nonce/],
    [`r=${nonce},s=c2FsdA==,i=4096`, /nonce/],
    [`r=${nonce}x,s=c2FsdA==,i=1`, /1 iterations/],
  ];
  for (const [challenge, message] of invalidChallenges) {
    const response = await respondTo(client, Buffer.from(challenge));
    assert.match(response instanceof Error ? response.message : '', message);
  }
  assert.ok((await respondTo(client, Buffer.from(`r=${nonce}x,s=c2FsdA==,i=4096`))) instanceof Buffer);
  const finalResult = await respondTo(client, Buffer.from(`v=${Buffer.alloc(32).toString('base64')}`));
  assert.match(finalResult instanceof Error ? finalResult.message : '', /invalid server signature/);
});
