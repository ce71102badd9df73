import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SaslLogin } from '../peer-security.ts';
import { SCRAM_MECHANISMS, saltPassword, type ScramMechanism, scramKeys } from './scram.ts';
import { nodeSecrets } from '../../io/node/node-secrets.ts';
import { ScramLogin } from './scram-login.ts';
import { type FindAccount, ScramServer } from './scram-server.ts';
import type { ServerStep } from './server-mechanism.ts';

const [SHA_256, SHA_512] = SCRAM_MECHANISMS as readonly [ScramMechanism, ScramMechanism];
const SALT = Buffer.from('salt of anna');

/** Returns a lookup with a single user whose password is `anna-secret`. */
async function accounts(mechanism: ScramMechanism, user = 'anna'): Promise<FindAccount> {
  const salted = await saltPassword(nodeSecrets, mechanism.hash, 'anna-secret', {
    salt: SALT,
    iterations: 4096,
  });
  const credential = { salt: SALT, iterations: 4096, ...scramKeys(nodeSecrets, mechanism.hash, salted) };
  const identity = { principal: `User:${user}`, isTokenAuthenticated: false, expiresAtMs: null };
  return (_, name, isToken, done) => done(name === user && !isToken ? { credential, identity } : null);
}

function stepOf(server: ScramServer, token: Buffer | string): ServerStep {
  const steps: ServerStep[] = [];
  server.step(Buffer.from(token), (step) => steps.push(step));
  assert.equal(steps.length, 1);
  return steps[0] as ServerStep;
}

const answerOf = (login: SaslLogin, challenge: Buffer) =>
  new Promise<Buffer | null | Error>((resolve) => {
    login.next(challenge, resolve);
  });

/** Runs the exchange until it completes or fails. */
async function exchange(server: ScramServer, login: SaslLogin): Promise<ServerStep | Error> {
  let token = login.first();
  for (;;) {
    const step = stepOf(server, token);
    if (step.kind === 'refused') return step;
    const answer = await answerOf(login, step.token);
    if (answer instanceof Error) return answer;
    if (answer === null) return step;
    token = answer;
  }
}

test('a correct password authenticates with both mechanisms, even if the username needs escaping', async () => {
  for (const mechanism of SCRAM_MECHANISMS) {
    const user = 'a=b,c ü';
    const server = new ScramServer(nodeSecrets, mechanism, await accounts(mechanism, user));
    const login = new ScramLogin(nodeSecrets, mechanism, { user, password: 'anna-secret', isToken: false });
    const step = await exchange(server, login);
    assert.ok(!(step instanceof Error) && step.kind === 'complete', JSON.stringify(step));
    assert.equal(step.identity.principal, `User:${user}`);
  }
});

test('an unknown user is rejected at the same step and with the same message as a wrong password', async () => {
  const find = await accounts(SHA_512);
  const steps = [];
  for (const user of ['anna', 'nobody']) {
    const server = new ScramServer(nodeSecrets, SHA_512, find);
    const login = new ScramLogin(nodeSecrets, SHA_512, { user, password: 'guess', isToken: false });
    const challenge = stepOf(server, login.first());
    assert.equal(challenge.kind, 'challenge');
    const proof = await answerOf(login, (challenge as { readonly token: Buffer }).token);
    steps.push(stepOf(server, proof as Buffer));
  }
  assert.deepEqual(steps, [
    { kind: 'refused', message: null },
    { kind: 'refused', message: null },
  ]);
});

test('an unknown user gets the same salt on every attempt', async () => {
  const find = await accounts(SHA_256);
  const salts = ['ghost', 'ghost', 'other'].map((user) => {
    const step = stepOf(new ScramServer(nodeSecrets, SHA_256, find), `n,,n=${user},r=abc`);
    return /,s=([^,]+),/.exec((step as { readonly token: Buffer }).token.toString())?.[1];
  });
  assert.equal(salts[0], salts[1]);
  assert.notEqual(salts[0], salts[2]);
});

test("an unknown user's challenge resembles that of a credential created by Kafka's tools", () => {
  const examples = [{ salt: Buffer.from('1b2c3d4e5f6g7h8i9j0k1l2m3n'), iterations: 8192 }];
  const server = new ScramServer(nodeSecrets, SHA_256, (_mechanism, _user, _isToken, done) =>
    done(null, examples),
  );
  const { token } = stepOf(server, 'n,,n=ghost,r=abc') as { readonly token: Buffer };
  const [, salt = '', iterations] = /,s=([^,]+),i=(\d+)$/.exec(token.toString()) ?? [];
  assert.match(Buffer.from(salt, 'base64').toString(), /^[\da-z]{26}$/);
  assert.equal(iterations, '8192');
});

test('the client-final message must repeat the combined nonce and the GS2 header', async () => {
  const changes: readonly ((text: string) => string)[] = [
    (text) => text.replace(/r=[^,]+/, 'r=abc'),
    (text) => text.replace(/r=([^,]+)/, 'r=$1x'),
    (text) => text.replace('r=', 'r=x'),
    (text) => text.replace('c=biws', 'c=eSws'),
    (text) => text.replace(/p=.*/, 'p=AAAA'),
    () => '',
  ];
  for (const change of changes) {
    const server = new ScramServer(nodeSecrets, SHA_256, await accounts(SHA_256));
    const login = new ScramLogin(nodeSecrets, SHA_256, {
      user: 'anna',
      password: 'anna-secret',
      isToken: false,
    });
    const challenge = stepOf(server, login.first()) as { readonly token: Buffer };
    const proof = (await answerOf(login, challenge.token)) as Buffer;
    assert.equal(stepOf(server, change(proof.toString())).kind, 'refused', String(change));
  }
});

test('rejects a different authorization ID and malformed client-first messages', async () => {
  const find = await accounts(SHA_256);
  const step = stepOf(new ScramServer(nodeSecrets, SHA_256, find), 'n,a=admin,n=anna,r=abc');
  assert.match((step as { readonly message: string }).message, /authorization id that is different/);
  assert.equal(
    stepOf(new ScramServer(nodeSecrets, SHA_256, find), 'n,a=anna,n=anna,r=abc').kind,
    'challenge',
  );
  for (const text of ['y,,n=anna,r=abc', 'p=tls-unique,,n=anna,r=abc', 'n,,n=anna', '', 'n,,n=a=b,r=abc'])
    assert.equal(stepOf(new ScramServer(nodeSecrets, SHA_256, find), text).kind, 'refused', text);
});

test('the client rejects a bad nonce, too few iterations and an invalid server signature', async () => {
  const login = new ScramLogin(nodeSecrets, SHA_256, {
    user: 'anna',
    password: 'anna-secret',
    isToken: false,
  });
  const nonce = /r=(.*)/.exec(login.first().toString())?.[1] ?? '';
  const wrong: readonly (readonly [string, RegExp])[] = [
    [`r=other,s=c2FsdA==,i=4096`, /nonce/],
    [`r=${nonce},s=c2FsdA==,i=4096`, /nonce/],
    [`r=${nonce}x,s=c2FsdA==,i=1`, /1 iterations/],
  ];
  for (const [challenge, message] of wrong) {
    const answer = await answerOf(login, Buffer.from(challenge));
    assert.match(answer instanceof Error ? answer.message : '', message);
  }
  assert.ok((await answerOf(login, Buffer.from(`r=${nonce}x,s=c2FsdA==,i=4096`))) instanceof Buffer);
  const end = await answerOf(login, Buffer.from(`v=${Buffer.alloc(32).toString('base64')}`));
  assert.match(end instanceof Error ? end.message : '', /invalid server signature/);
});
