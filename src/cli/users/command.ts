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
Users log in by SCRAM with these passwords, on every listener that has it in sasl.enabled.mechanisms.
Users of PLAIN are in the settings of the brokers.

Examples:
  odradek users add anna                                draws a password and prints it
  odradek users add anna --password-file password.txt
  odradek users add anna --mechanism SCRAM-SHA-256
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
    .description('List, add and remove users with their passwords.')
    .addHelpText('after', HELP);
  withConnection(users.command('list [user...]'))
    .description('Users and the mechanisms that they can log in by; only those that are named, if any.')
    .action(listUsers);
  withConnection(users.command('add <user>'))
    .description('Give a user a password; a user that is there already gets another one.')
    .option('--password-file <file>', 'file whose first line is the password (default: one is drawn)')
    .option('--mechanism <name>', `may be repeated (default: ${DEFAULT_MECHANISM})`, collected)
    .option('--iterations <count>', 'how often the password is hashed', String(MIN_ITERATIONS))
    .addHelpText('after', HELP)
    .action(addUser);
  withConfirmation(withConnection(users.command('remove <user>')))
    .description('Take the passwords of a user away. Its connections stay until they end.')
    .option('--mechanism <name>', 'only that of this mechanism; may be repeated', collected)
    .action(removeUser);
  return users;
}

async function listUsers(names: readonly string[], flags: ConnectionFlags): Promise<void> {
  await inSession(flags, async (session) => {
    const users = await describeScramUsers(session.admin, names);
    if (session.json) session.out(JSON.stringify(users, null, 2));
    else if (users.length === 0) session.note('No user has a password.');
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
        `${user} can log in by ${names.join(' and ')}${given === null ? `, password ${password}` : ''}.`,
      );
  });
}

async function removeUser(user: string, flags: RemoveFlags): Promise<void> {
  const wanted = flags.mechanism === undefined ? null : mechanismsOf(flags.mechanism);
  if (!(await confirmed(flags, `Take the passwords of ${user} away`))) return;
  await inSession(flags, async (session) => {
    const [info] = await describeScramUsers(session.admin, [user]);
    const present = mechanismsOf(info?.credentials.map(({ mechanism }) => mechanism) ?? []);
    const mechanisms = wanted ?? present;
    for (const mechanism of mechanisms) await removeScramPassword(session.admin, user, mechanism);
    const names = mechanisms.map(({ name }) => name);
    if (session.json) session.out(JSON.stringify({ user, removed: names }, null, 2));
    else session.out(`${user} cannot log in by ${names.join(' and ')} any more.`);
  });
}

function mechanismsOf(names: readonly string[]): ScramMechanism[] {
  return [...new Set(names)].map((name) => {
    const found = SCRAM_MECHANISMS.find((mechanism) => mechanism.name === name.toUpperCase());
    if (found !== undefined) return found;
    const known = SCRAM_MECHANISMS.map((mechanism) => mechanism.name);
    throw new UsageError(`--mechanism ${name} has no passwords here: write ${known.join(' or ')}`);
  });
}

function passwordIn(path: string): string {
  const [password = ''] = readTextFile(path, '--password-file').split(/[\r\n]/, 1);
  if (password === '') throw new UsageError(`${path} (--password-file) has no password in its first line`);
  return password;
}
