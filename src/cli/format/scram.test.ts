import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { nodeSecrets } from '../../io/node/node-secrets.ts';
import { scramRecord } from './scram.ts';

interface Vector {
  readonly scram?: string;
  readonly password: string;
  readonly saltHex: string;
  readonly iterations: number;
  readonly saltedPasswordHex: string;
  readonly storedKeyHex: string;
  readonly serverKeyHex: string;
}

/** Credentials as Kafka's own classes make them. */
const VECTORS = readFileSync(new URL('../../../testdata/protocol/hashes.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Vector)
  .filter(({ scram }) => scram !== undefined);

async function valueOf(text: string) {
  const record = await scramRecord(nodeSecrets, text);
  assert.ok(record.type === 'UserScramCredentialRecord');
  return record.value;
}

test('a credential has the keys that Kafka derives, from a password and from a salted one', async () => {
  assert.deepEqual(
    VECTORS.map(({ scram }) => scram),
    ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
  );
  for (const [i, vector] of VECTORS.entries()) {
    const { scram, password, iterations } = vector;
    const expected = {
      name: 'alice',
      mechanism: i + 1,
      salt: Buffer.from(vector.saltHex, 'hex'),
      storedKey: Buffer.from(vector.storedKeyHex, 'hex'),
      serverKey: Buffer.from(vector.serverKeyHex, 'hex'),
      iterations,
    };
    const salt = expected.salt.toString('base64');
    const salted = Buffer.from(vector.saltedPasswordHex, 'hex').toString('base64');
    const common = `name=alice,iterations=${iterations},salt="${salt}"`;
    assert.deepEqual(await valueOf(`${scram}=[${common},password=${password}]`), expected);
    assert.deepEqual(await valueOf(` ${scram}=[${common},saltedpassword="${salted}"] `), expected);
  }
});

test('without a salt each credential gets one of its own, and 4096 iterations', async () => {
  const text = 'SCRAM-SHA-256=[name=bob,password="a=b c"]';
  const [one, other] = [await valueOf(text), await valueOf(text)];
  assert.equal(one.iterations, 4096);
  assert.equal(one.salt.length, 20);
  assert.notDeepEqual(one.salt, other.salt);
  assert.notDeepEqual(one.storedKey, other.storedKey);
});

test('a malformed credential is refused, and its password is not repeated', async () => {
  for (const [text, message] of [
    ['', /write SCRAM-SHA-256 or SCRAM-SHA-512, then =\[name=USER/],
    ['SCRAM-SHA-1=[name=eve,password=hidden]', /another form/],
    ['SCRAM-SHA-256=name=eve,password=hidden', /another form/],
    ['SCRAM-SHA-256=[name=eve,password=hidden', /another form/],
    ['SCRAM-SHA-256=[password=hidden]', /needs a name=USER/],
    ['SCRAM-SHA-256=[name=eve]', /needs a password= or saltedpassword= for eve/],
    ['SCRAM-SHA-256=[name=eve,password=]', /an empty password for eve/],
    ['SCRAM-SHA-256=[name=eve,password=not,hidden]', /a password has no comma/],
    [
      'SCRAM-SHA-256=[name=eve,password=hidden,iterations=4095]',
      /iterations of eve: 4095 is not .* 4096 to 16384/,
    ],
    ['SCRAM-SHA-256=[name=eve,password=hidden,iterations=16385]', /16385 is not/],
    ['SCRAM-SHA-256=[name=eve,password=hidden,salt=_-_-]', /a salt of eve that is not base64/],
    ['SCRAM-SHA-256=[name=eve,saltedpassword=aGlkZGVu]', /needs the salt=/],
    [
      'SCRAM-SHA-256=[name=eve,saltedpassword=hidden!,salt=aGlk]',
      /a saltedpassword of eve that is not base64/,
    ],
  ] as const)
    await assert.rejects(scramRecord(nodeSecrets, text), (error: Error) => {
      assert.match(error.message, message);
      assert.doesNotMatch(error.message, /hidden/);
      return true;
    });
});
