import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/harness/temporary.ts';
import {
  parseClientProperties,
  readClientProperties,
  redactProperty,
  redactValue,
} from './client-properties.ts';
import { resolveClientProperties } from './property-names.ts';

function protocolOf(base: string, ...values: string[]): string | undefined {
  return resolveClientProperties(new Map([['security.protocol', base]]), values).get('security.protocol');
}

test("rpk's properties change only their own part of the security protocol", () => {
  assert.equal(protocolOf('PLAINTEXT', 'user=a', 'pass=b'), 'SASL_PLAINTEXT');
  assert.equal(protocolOf('SSL', 'user=a', 'pass=b'), 'SASL_SSL');
  assert.equal(protocolOf('SASL_PLAINTEXT', 'tls.enabled=true'), 'SASL_SSL');
  assert.equal(protocolOf('SASL_SSL', 'tls.enabled=false'), 'SASL_PLAINTEXT');
  assert.equal(protocolOf('SASL_SSL', 'brokers=h'), 'SASL_SSL');
});

test('incomplete credentials are rejected without printing the password', () => {
  assert.throws(() => protocolOf('SSL', 'pass=secret'), {
    message: '-X has a password but no sasl.username',
  });
  assert.throws(() => protocolOf('SSL', 'user=a'), /no sasl\.password/);
  assert.throws(() => protocolOf('SSL', 'pass:secret'), { message: 'invalid -X: expected name=value' });
});

test("a file may use librdkafka's names, but the Java client's take precedence", () => {
  const kcat = {
    'metadata.broker.list': 'h:1',
    'security.protocol': 'sasl_plaintext',
    'sasl.mechanisms': 'PLAIN',
    'sasl.username': 'a',
    'sasl.password': 'b',
    'ssl.ca.location': '/unused',
  };
  const resolve = (extra: object, ...inline: string[]) =>
    resolveClientProperties(new Map(Object.entries({ ...kcat, ...extra })), inline);
  assert.equal(resolve({}).get('bootstrap.servers'), 'h:1');
  assert.match(
    resolve({}).get('sasl.jaas.config') ?? '',
    /PlainLoginModule required username="a" password="b"/,
  );
  assert.match(resolve({}, 'pass=c').get('sasl.jaas.config') ?? '', /username="a" password="c"/);
  assert.equal(resolve({ 'sasl.jaas.config': 'java' }).get('sasl.jaas.config'), 'java');
});

test('a kcat.conf may have backslashes, a CA directory and an inline key', (t) => {
  const { path, remove } = temporaryDirectory('kcat');
  t.after(remove);
  const file = join(path, 'kcat.conf');
  writeFileSync(join(path, '0123abcd.0'), 'a CA');
  const resolve = (ca: string) => {
    const login = 'sasl.username=CORP\\user\nsasl.password=b\\';
    writeFileSync(file, `${login}\nsecurity.protocol=sasl_ssl\nssl.ca.location=${ca}\n`);
    return resolveClientProperties(readClientProperties('--command-config', file), []);
  };
  assert.match(resolve(path).get('sasl.jaas.config') ?? '', /username="CORP\\\\user" password="b\\\\";/);
  assert.equal(resolve(path).get('ssl.truststore.certificates'), 'a CA');
  assert.equal(resolve('probe').get('ssl.truststore.certificates'), undefined);
  assert.equal(redactValue('ssl.key.pem', 'a key'), '(hidden)');
});

test('a line of a pasted key is not shown as a property name', () => {
  assert.deepEqual(redactProperty('MIIEvQIBADANBg', ''), ['(not a property)', '(hidden)']);
  assert.deepEqual(redactProperty('acks', 'all'), ['acks', 'all']);
});

test('a pattern in a client file does not lose its backslash', () => {
  for (const pattern of ['pii-\\d+', 'pii\\.eu'])
    assert.throws(
      () => parseClientProperties(Buffer.from(`a=b\nexclude=${pattern}`), 'f'),
      /f, line 2: .*backslash/,
    );
});
