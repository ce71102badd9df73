/** Defines `odradek profile`, which manages named sets of connection settings. */
import { Command } from 'commander';
import { BrokerError } from '../../base/broker-error.ts';
import { lineSink } from '../../io/process/output.ts';
import { collectValues, parseAddresses, parseKeyValuePairs, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import {
  BOOTSTRAP_SERVERS,
  readClientProperties,
  createSecurity,
  redactProperty,
} from './client-properties.ts';
import { ProfileStore } from './profile-store.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { resolveClientProperties } from './property-names.ts';

const EXAMPLES: readonly Example[] = [
  ['Create a profile for a local broker', 'odradek profile create local -b localhost:9092'],
  [
    'Create a profile from an existing client properties file',
    'odradek profile create prod --from-file client.properties',
  ],
  ['Switch to another profile', 'odradek profile use local'],
  ["Show a profile's properties", 'odradek profile show prod'],
];

interface CreateProfileFlags {
  readonly bootstrapServer?: readonly string[];
  readonly config?: readonly string[];
  readonly fromFile?: string;
  readonly force?: boolean;
}

export function profileCommand(): Command {
  const profile = new Command('profile')
    .helpCommand(false)
    .description(
      "Manage connection profiles. A profile stores a cluster's bootstrap servers and client " +
        'properties, and commands use the current profile by default.',
    );
  profile
    .command('create <name>')
    .description('Create a profile and make it the current one.')
    .option(
      '-b, --bootstrap-server <host:port>',
      'brokers to connect to, comma-separated or repeated',
      collectValues,
    )
    .option(
      '-c, --config <name=value>',
      'set a Kafka client property, e.g. security.protocol=SASL_SSL (repeatable)',
      collectValues,
    )
    .option('--from-file <file>', 'import client properties from a file')
    .option('-f, --force', 'overwrite an existing profile with the same name')
    .action(createProfile);
  profile
    .command('use [name]')
    .description('Set the current profile.')
    .option('--none', 'unset the current profile')
    .action(useProfile);
  profile
    .command('list')
    .description('List profiles and their bootstrap servers. The current profile is marked with "*".')
    .option('--json', 'print output as JSON')
    .action(listProfiles);
  profile
    .command('show [name]')
    .description("Show a profile's properties with secrets hidden. Defaults to the current profile.")
    .option('--json', 'print output as JSON')
    .action(showProfile);
  profile.command('delete <name...>').description('Delete profiles.').action(deleteProfiles);
  return withExamples(profile, EXAMPLES);
}

function createProfile(name: string, flags: CreateProfileFlags): void {
  const profiles = new ProfileStore();
  if (profiles.has(name) && flags.force !== true)
    throw new UsageError(`profile ${name} already exists; use --force to overwrite it`);
  const properties = new Map([
    ...(flags.fromFile === undefined ? [] : readClientProperties('--from-file', flags.fromFile)),
    ...Object.entries(parseKeyValuePairs('--config', flags.config ?? [])),
  ]);
  const fromFlag = parseAddresses('--bootstrap-server', flags.bootstrapServer ?? []);
  const addresses =
    fromFlag.length > 0
      ? fromFlag
      : parseAddresses(BOOTSTRAP_SERVERS, [
          resolveClientProperties(properties, []).get(BOOTSTRAP_SERVERS) ?? '',
        ]);
  if (addresses.length === 0)
    throw new UsageError('no bootstrap servers specified; use --bootstrap-server host:port');
  properties.set(BOOTSTRAP_SERVERS, addresses.join(','));
  profiles.write(name, properties);
  profiles.use(name);
  lineSink('stdout')(`Created profile ${name} and set it as the current profile.`);
  try {
    // Invalid security settings only cause a warning; the profile has already been saved.
    createSecurity(resolveClientProperties(properties, []), `profile ${name}`);
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    lineSink('stderr')(`odradek: ${error.message}`);
  }
}

function useProfile(name: string | undefined, flags: { readonly none?: boolean }): void {
  if ((name === undefined) !== (flags.none === true))
    throw new UsageError('specify either a profile name or --none');
  new ProfileStore().use(name ?? null);
  lineSink('stdout')(name === undefined ? 'Unset the current profile.' : `Switched to profile ${name}.`);
}

function listProfiles(flags: { readonly json?: boolean }): void {
  const profiles = new ProfileStore();
  const current = profiles.current();
  const listed = profiles.list().map((name) => ({
    name,
    inUse: name === current,
    bootstrapServers: profiles.read(name).get(BOOTSTRAP_SERVERS) ?? '',
  }));
  const out = lineSink('stdout');
  if (flags.json === true) out(JSON.stringify(listed, null, 2));
  else if (listed.length === 0)
    lineSink('stderr')('No profiles found. Create one with "odradek profile create".');
  else {
    const rows = listed.map(({ name, inUse, bootstrapServers }) => [
      `${inUse ? '*' : ' '} ${name}`,
      bootstrapServers,
    ]);
    for (const line of formatTable(['  PROFILE', 'ADDRESS'], rows)) out(line);
  }
}

function showProfile(name: string | undefined, flags: { readonly json?: boolean }): void {
  const profiles = new ProfileStore();
  const profileName = name ?? profiles.current();
  if (profileName === null) throw new UsageError('no current profile is set; specify a profile name');
  const redacted = [...profiles.read(profileName)].map(([key, value]) => redactProperty(key, value));
  const out = lineSink('stdout');
  if (flags.json === true)
    out(JSON.stringify({ name: profileName, properties: Object.fromEntries(redacted) }, null, 2));
  else {
    out(`# ${profiles.path(profileName)}`);
    for (const [key, value] of redacted) out(`${key}=${value}`);
  }
}

function deleteProfiles(names: readonly string[]): void {
  const profiles = new ProfileStore();
  for (const name of new Set(names)) {
    profiles.delete(name);
    lineSink('stdout')(`Deleted profile ${name}.`);
  }
}
