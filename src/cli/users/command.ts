/** Defines `odradek users`, which manages SCRAM credentials. */
import { Command } from 'commander';
import {
  describeScramUsers,
  removeScramPassword,
  type ScramUserInfo,
  setScramPassword,
} from '../../client/scram-users.ts';
import {
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from '../../security/sasl/scram.ts';
import {
  collected,
  type ConfirmationFlags,
  type ConnectionFlags,
  UsageError,
  wholeNumber,
  withConfirmation,
  withConnection,
} from '../command-options.ts';
import { confirmed, inSession } from '../session.ts';
import { tableLines } from '../table.ts';
import { readTextFile } from '../text-file.ts';

const DEFAULT_MECHANISM = 'SCRAM-SHA-512';
/** Random bytes in a generated password, which encode to 24 base64url characters. */
const PASSWORD_BYTES = 18;

const HELP = `
SCRAM credentials work on every listener whose sasl.enabled.mechanisms includes their mechanism.
PLAIN users are defined in the broker config and cannot be managed with this command.

Examples:
  # Create a user and print a generated password
  odradek users add anna

  # Read the password from a file
  odradek users add anna --password-file password.txt

  # Use a different mechanism
  odradek users add anna --mechanism SCRAM-SHA-256

  # Remove all of a user's credentials
  odradek users remove anna`;

interface AddFlags extends ConnectionFlags {
  readonly passwordFile?: string;
  readonly mechanism?: readonly string[];
  readonly iterations: string;
}

interface RemoveFlags extends ConnectionFlags, ConfirmationFlags {
  readonly mechanism?: readonly string[];
}

export function usersCommand(): Command {
  const users = new Command('users')
    .helpCommand(false)
    .description('List, add and remove SCRAM users.')
    .addHelpText('after', HELP);
  withConnection(users.command('list [user...]'))
    .description('List users and their SCRAM mechanisms. Lists all users if none is specified.')
    .action(listUsers);
  withConnection(users.command('add <user>'))
    .description('Create a SCRAM user, or change the password of an existing one.')
    .option(
      '--password-file <file>',
      'read the password from the first line of this file (default: generate a password)',
    )
    .option(
      '--mechanism <name>',
      `SCRAM-SHA-256 or SCRAM-SHA-512 (repeatable; default: ${DEFAULT_MECHANISM})`,
      collected,
    )
    .option('--iterations <count>', 'number of password hashing iterations', String(MIN_ITERATIONS))
    .addHelpText('after', HELP)
    .action(addUser);
  withConfirmation(withConnection(users.command('remove <user>')))
    .description("Delete a user's SCRAM credentials. Existing connections are not closed.")
    .option('--mechanism <name>', 'delete only the credential for this mechanism (repeatable)', collected)
    .action(removeUser);
  return users;
}

async function listUsers(names: readonly string[], flags: ConnectionFlags): Promise<void> {
  await inSession(flags, async (session) => {
    const users = await describeScramUsers(session.admin, names);
    if (session.json) session.out(JSON.stringify(users, null, 2));
    else if (users.length === 0) session.note('No SCRAM users found.');
    else
      for (const line of tableLines(['USER', 'MECHANISM', 'ITERATIONS'], users.flatMap(rowsOf)))
        session.out(line);
  });
}

function rowsOf({ user, credentials }: ScramUserInfo): [string, string, number][] {
  return credentials.map(({ mechanism, iterations }) => [user, mechanism, iterations]);
}

async function addUser(user: string, flags: AddFlags): Promise<void> {
  const mechanisms = mechanismsOf(flags.mechanism ?? [DEFAULT_MECHANISM]);
  const iterations = wholeNumber('--iterations', flags.iterations, MIN_ITERATIONS, MAX_ITERATIONS);
  const given = flags.passwordFile === undefined ? null : passwordIn(flags.passwordFile);
  await inSession(flags, async (session) => {
    const { secrets } = session.ports;
    const password = given ?? secrets.random(PASSWORD_BYTES).toString('base64url');
    for (const mechanism of mechanisms)
      await setScramPassword(session.admin, user, password, { mechanism, iterations, secrets });
    const names = mechanisms.map(({ name }) => name);
    const drawn = given === null ? { password } : {};
    if (session.json) session.out(JSON.stringify({ user, mechanisms: names, ...drawn }, null, 2));
    else
      session.out(
        `Set ${names.join(' and ')} credentials for ` +
          `${user}${given === null ? `, password ${password}` : ''}.`,
      );
  });
}

async function removeUser(user: string, flags: RemoveFlags): Promise<void> {
  const wanted = flags.mechanism === undefined ? null : mechanismsOf(flags.mechanism);
  if (!(await confirmed(flags, `Delete the SCRAM credentials of ${user}`))) return;
  await inSession(flags, async (session) => {
    const [info] = await describeScramUsers(session.admin, [user]);
    const present = mechanismsOf(info?.credentials.map(({ mechanism }) => mechanism) ?? []);
    const mechanisms = wanted ?? present;
    for (const mechanism of mechanisms) await removeScramPassword(session.admin, user, mechanism);
    const names = mechanisms.map(({ name }) => name);
    if (session.json) session.out(JSON.stringify({ user, removed: names }, null, 2));
    else session.out(`Deleted ${names.join(' and ')} credentials for ${user}.`);
  });
}

function mechanismsOf(names: readonly string[]): ScramMechanism[] {
  return [...new Set(names)].map((name) => {
    const found = SCRAM_MECHANISMS.find((mechanism) => mechanism.name === name.toUpperCase());
    if (found !== undefined) return found;
    const known = SCRAM_MECHANISMS.map((mechanism) => mechanism.name);
    throw new UsageError(`unsupported --mechanism "${name}": expected ${known.join(' or ')}`);
  });
}

function passwordIn(path: string): string {
  const [password = ''] = readTextFile(path, '--password-file').split(/[\r\n]/, 1);
  if (password === '')
    throw new UsageError(
      `the first line of ${path} (--password-file) is empty; it must contain the password`,
    );
  return password;
}
