// Tests the spellings that the CLI accepts from rpk, kcat and Kafka's scripts.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';

/** Runs a command line whose arguments contain no spaces. */
function odradek(line: string, input = '', expectedCode = 0) {
  const options = { timeoutMs: 60_000, input, expectCodes: [expectedCode] };
  return run(process.execPath, [ODRADEK_PROGRAM, ...line.split(' ')], options);
}

test('commands, options and values can be spelled as in other tools', async (t) => {
  const address = (await startTarget(t)).process.bootstrap;
  const stdoutOf = async (line: string) => (await odradek(line)).stdout;
  assert.equal(await stdoutOf('version'), await stdoutOf('--version'));
  await odradek(`-b ${address} topic create t -p 1 -c retention.ms=7d -c retention.bytes=10MB`);
  assert.match(await stdoutOf(`topic ls --brokers ${address}`), /^t /m);
  const configs = await stdoutOf(`config describe topic t -X brokers=${address}`);
  assert.match(configs, /retention\.bytes +10000000 .*\n +retention\.ms +604800000 /);

  await odradek(
    `-X bootstrap.servers=${address} produce t -X linger.ms=1 -X compression.codec=lz4`,
    'a\nb\nc\n',
  );
  assert.equal(await stdoutOf(`--brokers ${address} consume t -o start -f %v`), 'abc');
  assert.equal(await stdoutOf(`-b ${address} consume t -o -2 -f %v`), 'bc');
  assert.equal(await stdoutOf(`-b ${address} consume t --from-beginning -X group.id=g -f %v`), 'abc');
  assert.match(await stdoutOf(`-b ${address} group ls`), /^g /m);
  assert.match(await stdoutOf(`cluster --brokers ${address} health`), /healthy/);
  assert.match((await odradek(`-b ${address} acl ls -X acks=1`, '', 2)).stderr, /-X acks is not supported/);
});

test('-X takes the TLS and SASL properties of rpk and kcat, and a plaintext client gets a hint', async (t) => {
  const directory = temporaryDirectory('properties');
  const options = ['--secure', '--data-dir', directory.path, '--port', '0', '--log-format', 'human'];
  const broker = new BrokerProcess({
    name: 'odradek start --secure',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', ...options],
    port: 0,
    startTimeoutMs: 30_000,
  });
  t.after(() => broker.dispose());
  t.after(directory.remove);
  broker.launch();
  const [, tls, ca, pem, sasl] = await retryUntilPasses(() => {
    const hints =
      /Clients of (\S+).*ca: readFileSync\('(.+?)'\), cert: readFileSync\('(.+?)'\).*SASL_SSL on (\S+):/s;
    return hints.exec(broker.lines.join('\n')) ?? assert.fail('no connection hints');
  });
  assert.match(
    (await odradek(`topic ls -b ${tls}`, '', 1)).stderr,
    /probably requires TLS or SASL; set security\.protocol/,
  );

  const password = 'a"b\\c=d';
  const passwordFile = join(directory.path, 'password');
  writeFileSync(passwordFile, password);
  const certificate = `-X tls.ca=${ca} -X tls.cert=${pem} -X tls.key=${pem}`;
  await odradek(`user add ben --password-file ${passwordFile} -b ${tls} ${certificate}`);
  const librdkafka = `-X security.protocol=sasl_ssl -X ssl.ca.location=${ca} -X sasl.mechanisms=SCRAM-SHA-512`;
  await odradek(`topic ls -b ${sasl} ${librdkafka} -X sasl.username=ben -X sasl.password=${password}`);
  const rpk = `topic ls -b ${sasl} -X tls.ca=${ca} -X user=ben`;
  await odradek(`${rpk} -X pass=${password}`);
  assert.match((await odradek(`${rpk} -X pass=wrong`, '', 1)).stderr, /SASL_AUTHENTICATION_FAILED/);
});
