/** The clients of an installed chart, and their credentials. */
import { run } from '../../../harness/run.ts';
import { certificateFor, testCa } from '../../../harness/security/tls.ts';
import { POD_DOMAIN } from './charts.ts';
import type { Cluster } from './cluster.ts';
import type { Strings } from './resources.ts';

/** Has the special characters of the shell, JAAS, properties files and config providers. */
export const PASSWORD = `it's "ä" \\n; $HOME \${dir:/mnt/tls:ca.crt}`;

/** librdkafka properties. */
export interface TlsSettings {
  readonly trust: Strings;
  readonly identity: Strings;
}

export async function createTlsSecret(cluster: Cluster, hosts: readonly string[]): Promise<TlsSettings> {
  const { key, certificate } = certificateFor('nodes', [`*.${POD_DOMAIN}`, ...hosts]);
  await cluster.createSecret('tls', {
    'tls.key': key,
    'tls.crt': certificate,
    'ca.crt': testCa.certificate,
    'tls-combined.pem': key + certificate,
  });
  return {
    trust: {
      'security.protocol': 'SASL_SSL',
      'ssl.ca.pem': testCa.certificate,
      'ssl.endpoint.identification.algorithm': 'https',
    },
    identity: { 'ssl.key.pem': key, 'ssl.certificate.pem': certificate },
  };
}

export function plainUser(name: string): Strings {
  return {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanisms': 'PLAIN',
    'sasl.username': name,
    'sasl.password': PASSWORD,
  };
}

export async function kcat(
  bootstrap: string,
  settings: Strings,
  args: readonly string[],
  input = '',
): Promise<string> {
  const options = Object.entries(settings).flatMap((setting) => ['-X', setting.join('=')]);
  return (await run('kcat', ['-b', bootstrap, ...options, ...args], { timeoutMs: 20_000, input })).stdout;
}

export async function asAdmin({ firstPod }: Cluster, command: string): Promise<string> {
  const args = [...command.split(' '), '--command-config', '/mnt/pod/admin.properties'];
  return (await firstPod.container.exec(['odradek', ...args])).stdout;
}
