/** Defines `odradek profile`, which manages named sets of connection settings. */
import { Command } from 'commander';
import { lineSink } from '../../io/node/process.ts';
import { collected, parseAddresses, settingsOf, UsageError } from '../command-options.ts';
import { tableLines } from '../table.ts';
import { BOOTSTRAP_SERVERS, readClientProperties, securityOf, shownValue } from './client-properties.ts';
import { Profiles } from './profiles.ts';

interface CreateFlags {
  readonly bootstrapServer?: readonly string[];
  readonly config?: readonly string[];
  readonly fromFile?: string;
  readonly force?: boolean;
}

export function profileCommand(): Command {
  const profile = new Command('profile')
    .helpCommand(false)
    .description(
      'Keep addresses of clusters under names; commands talk to the cluster of the profile in use.',
    );
  profile
    .command('create <name>')
    .description('Make a profile and use it.')
    .option('-b, --bootstrap-server <host:port>', 'brokers to ask first, with commas or repeated', collected)
    .option(
      '-c, --config <name=value>',
      "a property of Apache Kafka's clients, such as security.protocol=SASL_SSL; may be repeated",
      collected,
    )
    .option('--from-file <file>', 'take the properties of a file such as client.properties')
    .option('-f, --force', 'replace a profile of this name')
    .action(createProfile);
  profile
    .command('use [name]')
    .description('Choose the profile in use.')
    .option('--none', 'use none')
    .action(useProfile);
  profile
    .command('list')
    .description('Profiles with their addresses; the one in use has a star.')
    .option('--json', 'print JSON, for programs')
    .action(listProfiles);
  profile
    .command('show [name]')
    .description('The properties of a profile, or of the one in use; secrets are hidden.')
    .option('--json', 'print JSON, for programs')
    .action(showProfile);
  profile.command('delete <name...>').description('Delete profiles.').action(deleteProfiles);
  return profile;
}

function createProfile(name: string, flags: CreateFlags): void {
  const profiles = new Profiles();
  if (profiles.has(name) && flags.force !== true)
    throw new UsageError(`there is a profile ${name} already: --force replaces it`);
  const properties = new Map([
    ...(flags.fromFile === undefined ? [] : readClientProperties('--from-file', flags.fromFile)),
    ...Object.entries(settingsOf('--config', flags.config ?? [])),
  ]);
  const given = parseAddresses('--bootstrap-server', flags.bootstrapServer ?? []);
  const addresses =
    given.length > 0 ? given : parseAddresses(BOOTSTRAP_SERVERS, [properties.get(BOOTSTRAP_SERVERS) ?? '']);
  if (addresses.length === 0) throw new UsageError('say where the cluster is: --bootstrap-server host:port');
  properties.set(BOOTSTRAP_SERVERS, addresses.join(','));
  profiles.write(name, properties);
  profiles.use(name);
  lineSink('stdout')(`Created profile ${name}, which is in use now.`);
  try {
    securityOf(properties, `profile ${name}`);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    lineSink('stderr')(`odradek: ${error.message}`);
  }
}

function useProfile(name: string | undefined, flags: { readonly none?: boolean }): void {
  if ((name === undefined) !== (flags.none === true))
    throw new UsageError('name the profile to use, or say --none');
  new Profiles().use(name ?? null);
  lineSink('stdout')(name === undefined ? 'No profile is in use now.' : `Profile ${name} is in use now.`);
}

function listProfiles(flags: { readonly json?: boolean }): void {
  const profiles = new Profiles();
  const current = profiles.current();
  const listed = profiles.list().map((name) => ({
    name,
    inUse: name === current,
    bootstrapServers: profiles.read(name).get(BOOTSTRAP_SERVERS) ?? '',
  }));
  const out = lineSink('stdout');
  if (flags.json === true) out(JSON.stringify(listed, null, 2));
  else if (listed.length === 0)
    lineSink('stderr')('There are no profiles: odradek profile create makes one.');
  else {
    const rows = listed.map(({ name, inUse, bootstrapServers }) => [
      `${inUse ? '*' : ' '} ${name}`,
      bootstrapServers,
    ]);
    for (const line of tableLines(['  PROFILE', 'ADDRESS'], rows)) out(line);
  }
}

function showProfile(name: string | undefined, flags: { readonly json?: boolean }): void {
  const profiles = new Profiles();
  const wanted = name ?? profiles.current();
  if (wanted === null) throw new UsageError('no profile is in use: name one');
  const shown = [...profiles.read(wanted)].map(([key, value]) => [key, shownValue(key, value)] as const);
  const out = lineSink('stdout');
  if (flags.json === true)
    out(JSON.stringify({ name: wanted, properties: Object.fromEntries(shown) }, null, 2));
  else {
    out(`# ${profiles.path(wanted)}`);
    for (const [key, value] of shown) out(`${key}=${value}`);
  }
}

function deleteProfiles(names: readonly string[]): void {
  const profiles = new Profiles();
  for (const name of new Set(names)) {
    profiles.delete(name);
    lineSink('stdout')(`Deleted profile ${name}.`);
  }
}
