import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeSecrets } from '../../io/node/node-secrets.ts';
import { PlainClient } from './plain-client.ts';
import { PlainServer, plainUsers } from './plain-server.ts';
import type { ServerStep } from './server-mechanism.ts';

const USERS = plainUsers(new Map(Object.entries({ username: 'node', user_anna: 's3cret', user_ben: '' })));

function step(token: Buffer | string): string {
  let result = null as ServerStep | null;
  new PlainServer(nodeSecrets, USERS).step(Buffer.from(token), (serverStep) => (result = serverStep));
  const { kind, ...rest } = result as ServerStep;
  if ('identity' in rest) return rest.identity.principal;
  return 'message' in rest ? (rest.message ?? '') : kind;
}

test('a correct password authenticates the user', () => {
  assert.equal(step(new PlainClient('anna', 's3cret').initialResponse()), 'User:anna');
  assert.equal(step('anna\0anna\0s3cret'), 'User:anna');
});

test("rejects invalid credentials with Kafka's error messages", () => {
  const invalidCredentials = 'Authentication failed: Invalid username or password';
  const cases: Readonly<Record<string, string>> = {
    '\0anna\0s3cret ': invalidCredentials,
    '\0nobody\0s3cret': invalidCredentials,
    '\0node\0s3cret': invalidCredentials,
    '\0\0s3cret': 'Authentication failed: username not specified',
    '\0ben\0': 'Authentication failed: password not specified',
    'ben\0anna\0s3cret':
      'Authentication failed: Client requested an authorization id that is different from username',
    anna: 'Invalid SASL/PLAIN response: expected 3 tokens, got 1',
    'a\0b\0c\0d\0e': 'Invalid SASL/PLAIN response: expected 3 tokens, got 4',
  };
  for (const [token, message] of Object.entries(cases)) assert.equal(step(token), message);
});
