// A mounted secret with the key and the chain behind a config provider, as the Helm chart configures it.
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { developmentConfig } from '../../src/config/sources/development-profile.ts';
import { createCa, issueCertificate } from '../../src/io/node/tls/certificate-generator.ts';
import { ReloadingContext } from '../../src/io/node/tls/reloading-context.ts';
import { providerSources } from '../../src/io/process/provider-sources.ts';
import { nodeSecurityPorts } from '../../src/io/node/security-ports.ts';
import { clientSecurity } from '../../src/security/client-security.ts';
import { nodeTls } from '../../src/security/tls/node-tls.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

test('a listener, its peers and clients reload the key, the chain and the CA as one set', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  const { path, remove } = temporaryDirectory('secret');
  t.after(remove);
  const renew = (name: string): string => {
    const ca = createCa('ca', 1);
    const { key, certificate } = issueCertificate({ name, days: 1, hosts: ['localhost'] }, ca);
    for (const [file, text] of Object.entries({
      'tls.key': key,
      'tls.crt': certificate,
      'ca.crt': ca.certificate,
    }))
      writeFileSync(join(path, file), text);
    return certificate;
  };
  const first = renew('node');
  const settings = {
    listeners: 'SSL://127.0.0.1:9092',
    'config.providers': 'dir',
    'config.providers.dir.class': 'org.apache.kafka.common.config.provider.DirectoryConfigProvider',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.key': `\${dir:${path}:tls.key}`,
    'ssl.keystore.certificate.chain': `\${dir:${path}:tls.crt}`,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(path, 'ca.crt'),
  };
  const tls = nodeTls(
    developmentConfig(settings, { hostName: 'h', workingDirectory: '/' }, providerSources()),
  );
  const properties = new Map(Object.entries({ ...settings, 'security.protocol': 'SSL' }));
  const client = clientSecurity(nodeSecurityPorts, properties, () => undefined, providerSources());
  const sides = [
    new ReloadingContext(tls.server('SSL', 'SSL')),
    new ReloadingContext(tls.client('SSL')),
    new ReloadingContext(client.tls ?? assert.fail()),
  ];
  const assertInUse = (certificate: string): void => {
    t.mock.timers.tick(1000);
    for (const { current } of sides) {
      assert.equal(current.options.cert, certificate);
      assert.ok(current.trust?.trustsChain(current.identity?.chain ?? []));
    }
  };
  assertInUse(first);
  const second = renew('node');
  assertInUse(second);
  for (const file of ['tls.key', 'tls.crt']) rmSync(join(path, file));
  assertInUse(second);
  // Unlike a node, a client may change its subject.
  sides.pop();
  renew('another subject');
  assertInUse(second);
});
