/** Defines `odradek certificates`, which generates TLS certificates for development clusters. */
import { Command } from 'commander';
import { hostName, lineSink } from '../../io/node/process.ts';
import { collected, wholeNumber } from '../command-options.ts';
import { CertificateDirectory } from './directory.ts';
import { LOCAL_HOSTS } from './local-hosts.ts';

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
  return new Command('certificates')
    .description(
      'Make an authority and certificates for development, in PEM. Nodes and clients use them alike; those who run a cluster for others have an authority of their own.',
    )
    .argument('[name...]', `whom they are for (default: ${DEFAULT_NAMES.join(' ')})`)
    .option('-d, --directory <directory>', 'where they are written', './certificates')
    .option(
      '--host <name>',
      'a name or address of the machine beside localhost; with commas or repeated',
      collected,
    )
    .option('--days <number>', 'how long they are valid', '365')
    .option('-f, --force', 'replace those that are there; nodes take them up while they run')
    .action(makeCertificates);
}

function makeCertificates(names: readonly string[], flags: CertificatesFlags): void {
  const directory = new CertificateDirectory(flags.directory);
  const days = wholeNumber('--days', flags.days, 1, MAX_DAYS);
  const given = (flags.host ?? []).flatMap((text) => text.split(',')).map((text) => text.trim());
  const hosts = [...new Set([...LOCAL_HOSTS, hostName(), ...given.filter((host) => host !== '')])];
  const wanted = names.length > 0 ? [...new Set(names)] : DEFAULT_NAMES;
  directory.make(wanted, { hosts, days, replaces: flags.force === true });
  const out = lineSink('stdout');
  out(`Wrote certificates for ${wanted.join(', ')} to ${directory.path}, valid for ${days} days.`);
  if (names.length > 0) return;
  const [node = '', admin = ''] = DEFAULT_NAMES;
  const settings = Object.entries({
    listeners: 'SSL://127.0.0.1:9092',
    'listener.security.protocol.map': 'SSL:SSL,CONTROLLER:SSL',
    'ssl.client.auth': 'required',
    ...directory.settings(node),
  });
  out('');
  out('A secured cluster, and a look at it:');
  out(`  odradek start --nodes 3 ${settings.map(([name, text]) => `-s ${name}=${text}`).join(' ')}`);
  out(`  odradek cluster --command-config ${directory.propertiesOf(admin)}`);
}
