/** Defines `odradek users`, which manages SCRAM credentials. */
import { Command } from 'commander';
import {
  describeScramCredentials,
  describeScramUsers,
  removeScramPassword,
  type ScramUserInfo,
  setScramPassword,
} from '../../client/admin/scram-users.ts';
import {
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from '../../security/sasl/scram.ts';
import { userProblems } from '../../security/unmatchable.ts';
import {
  collectValues,
  type ForceFlags,
  refuseUnlessForced,
  withForceOption,
  type ConfirmationFlags,
  type ConnectionFlags,
  UsageError,
  parseInteger,
  withConfirmationOption,
  withConnectionOptions,
} from '../command-options.ts';
import { confirm, withSession } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { readTextFile } from '../text-file.ts';
import { type Example, withExamples } from '../help-examples.ts';

const DEFAULT_MECHANISM = 'SCRAM-SHA-512';
/** Random bytes in a generated password, which encode to 24 base64url characters. */
const PASSWORD_BYTES = 18;

const HELP = `
SCRAM credentials work on SASL listeners whose sasl.enabled.mechanisms includes
their mechanism. PLAIN users are defined in the broker config and cannot be
managed with this command.`;

const EXAMPLES: readonly Example[] = [
  ['Create a user and print a generated password', 'odradek users add alice'],
  ['Read the password from a file', 'odradek users add alice --password-file password.txt'],
  ['Use a different mechanism', 'odradek users add alice --mechanism SCRAM-SHA-256'],
  ["Remove all of a user's credentials", 'odradek users remove alice'],
];

interface AddUserFlags extends ConnectionFlags, ForceFlags {
  readonly passwordFile?: string;
  readonly mechanism?: readonly string[];
  readonly iterations: string;
}

interface RemoveUserFlags extends ConnectionFlags, ConfirmationFlags {
  readonly mechanism?: readonly string[];
}

export function usersCommand(): Command {
  const users = new Command('users')
    .helpCommand(false)
    .description('List, add and remove SCRAM users.')
    .addHelpText('after', HELP);
  withConnectionOptions(users.command('list [user...]'))
    .description('List users and their SCRAM mechanisms. By default, all users are listed.')
    .action(listUsers);
  withForceOption(withConnectionOptions(users.command('add <user>')))
    .description('Create a SCRAM user, or change the password of an existing one.')
    .option(
      '--password-file <file>',
      'read the password from the first line of this file (default: generate a password)',
    )
    .option(
      '--mechanism <name>',
      `SCRAM-SHA-256 or SCRAM-SHA-512 (repeatable; default: the user's current ones, or ${DEFAULT_MECHANISM})`,
      collectValues,
    )
    .option('--iterations <count>', 'number of password hashing iterations', String(MIN_ITERATIONS))
    .addHelpText('after', HELP)
    .action(addUser);
  withConfirmationOption(withConnectionOptions(users.command('remove <user>')))
    .description("Delete a user's SCRAM credentials. Existing connections are not closed.")
    .option('--mechanism <name>', 'delete only the credential for this mechanism (repeatable)', collectValues)
    .action(removeUser);
  return withExamples(users, EXAMPLES);
}

async function listUsers(names: readonly string[], flags: ConnectionFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const users = await describeScramUsers(session.admin, names);
    if (session.json) session.out(JSON.stringify(users, null, 2));
    else if (users.length === 0) session.note('No SCRAM users found.');
    else
      for (const line of formatTable(['USER', 'MECHANISM', 'ITERATIONS'], users.flatMap(toRows)))
        session.out(line);
  });
}

function toRows({ user, credentials }: ScramUserInfo): [string, string, number][] {
  return credentials.map(({ mechanism, iterations }) => [user, mechanism, iterations]);
}

async function addUser(user: string, flags: AddUserFlags): Promise<void> {
  const requested = flags.mechanism === undefined ? null : parseMechanisms(flags.mechanism);
  const iterations = parseInteger('--iterations', flags.iterations, MIN_ITERATIONS, MAX_ITERATIONS);
  const providedPassword = flags.passwordFile === undefined ? null : readPasswordFile(flags.passwordFile);
  await withSession(flags, async (session) => {
    const { secrets } = session.ports;
    const current = (await describeScramCredentials(session.admin, user)).map(({ mechanism }) => mechanism);
    if (current.length === 0) refuseUnlessForced(userProblems(user), flags);
    // A mechanism that is left out keeps accepting the old password.
    const mechanisms = requested ?? parseMechanisms(current.length > 0 ? current : [DEFAULT_MECHANISM]);
    const password = providedPassword ?? secrets.random(PASSWORD_BYTES).toString('base64url');
    for (const mechanism of mechanisms)
      await setScramPassword(session.admin, user, password, { mechanism, iterations, secrets });
    const names: string[] = mechanisms.map(({ name }) => name);
    for (const name of current.filter((mechanism) => !names.includes(mechanism)))
      session.note(`The password for ${name} is unchanged.`);
    const generated = providedPassword === null ? { password } : {};
    if (session.json) session.out(JSON.stringify({ user, mechanisms: names, ...generated }, null, 2));
    else
      session.out(
        `Set ${names.join(' and ')} credentials for ` +
          `${user}${providedPassword === null ? `, password ${password}` : ''}.`,
      );
  });
}

async function removeUser(user: string, flags: RemoveUserFlags): Promise<void> {
  const requested = flags.mechanism === undefined ? null : parseMechanisms(flags.mechanism);
  if (!(await confirm(flags, `Delete the SCRAM credentials of ${user}`))) return;
  await withSession(flags, async (session) => {
    const [info] = await describeScramUsers(session.admin, [user]);
    const existing = parseMechanisms(info?.credentials.map(({ mechanism }) => mechanism) ?? []);
    const mechanisms = requested ?? existing;
    for (const mechanism of mechanisms) await removeScramPassword(session.admin, user, mechanism);
    const names = mechanisms.map(({ name }) => name);
    if (session.json) session.out(JSON.stringify({ user, removed: names }, null, 2));
    else session.out(`Deleted ${names.join(' and ')} credentials for ${user}.`);
  });
}

function parseMechanisms(names: readonly string[]): ScramMechanism[] {
  return [...new Set(names)].map((name) => {
    const match = SCRAM_MECHANISMS.find((mechanism) => mechanism.name === name.toUpperCase());
    if (match !== undefined) return match;
    const supported = SCRAM_MECHANISMS.map((mechanism) => mechanism.name);
    throw new UsageError(`unsupported --mechanism "${name}": expected ${supported.join(' or ')}`);
  });
}

function readPasswordFile(path: string): string {
  const [password = ''] = readTextFile(path, '--password-file').split(/[\r\n]/, 1);
  if (password === '')
    throw new UsageError(
      `the first line of ${path} (--password-file) is empty; it must contain the password`,
    );
  return password;
}
