/** Defines `odradek certificates`, which generates TLS certificates for development clusters. */
import { Command } from 'commander';
import { shellQuote } from '../../base/shell-quote.ts';
import { lineSink } from '../../io/process/output.ts';
import { hostName } from '../../io/process/process.ts';
import { collectValues, parseInteger } from '../command-options.ts';
import { CertificateDirectory } from './directory.ts';
import { LOCAL_HOSTS } from './local-hosts.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['Generate a CA, a node certificate and an admin certificate in ./certificates', 'odradek certificates'],
  ['Issue a client certificate from the same CA', 'odradek certificates alice'],
  [
    'Reissue the node certificate with an additional host name',
    'odradek certificates node --host kafka.example --force',
  ],
];

interface CertificatesFlags {
  readonly directory: string;
  readonly host?: readonly string[];
  readonly days: string;
  readonly force?: boolean;
}

/** One certificate shared by the nodes and one for an admin client. */
const DEFAULT_NAMES = ['node', 'admin'];
const MAX_DAYS = 3650;

export function certificatesCommand(): Command {
  const command = new Command('certificates')
    .description(
      'Generate a CA and PEM certificates for development. Each certificate is valid for both server ' +
        'and client authentication. In production, use your own CA.',
    )
    .argument('[name...]', `names to issue certificates for (default: ${DEFAULT_NAMES.join(' and ')})`)
    .option('-d, --directory <directory>', 'output directory', './certificates')
    .option(
      '--host <name>',
      'additional host name or IP address to include in the certificates (comma-separated or repeated)',
      collectValues,
    )
    .option('--days <days>', 'validity period in days', '365')
    .option('-f, --force', 'overwrite existing certificates; running nodes reload them automatically')
    .action(generateCertificates);
  return withExamples(command, EXAMPLES);
}

function generateCertificates(names: readonly string[], flags: CertificatesFlags): void {
  const directory = new CertificateDirectory(flags.directory);
  const days = parseInteger('--days', flags.days, 1, MAX_DAYS);
  const extraHosts = (flags.host ?? []).flatMap((text) => text.split(',')).map((text) => text.trim());
  const hosts = [...new Set([...LOCAL_HOSTS, hostName(), ...extraHosts.filter((host) => host !== '')])];
  const certificateNames = names.length > 0 ? [...new Set(names)] : DEFAULT_NAMES;
  directory.issue(certificateNames, { hosts, days, overwrite: flags.force === true });
  const out = lineSink('stdout');
  out(`Wrote certificates for ${certificateNames.join(', ')} to ${directory.path}, valid for ${days} days.`);
  // The instructions below apply only to the default certificates.
  if (names.length > 0) return;
  const [node = '', admin = ''] = DEFAULT_NAMES;
  const settings = Object.entries({
    listeners: 'SSL://127.0.0.1:9092',
    'listener.security.protocol.map': 'SSL:SSL,CONTROLLER:SSL',
    'ssl.client.auth': 'required',
    ...directory.settings(node),
  });
  out('');
  out('To start a TLS cluster and connect to it:');
  out(
    `  odradek start --nodes 3 ${settings.map(([name, text]) => `-s ${shellQuote(`${name}=${text}`)}`).join(' ')}`,
  );
  out(`  odradek cluster --command-config ${shellQuote(directory.propertiesPath(admin))}`);
}
