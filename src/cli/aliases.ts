/** Accepts the spellings of rpk, kcat and Kafka's scripts. */
import { type Command, Option } from 'commander';

const COMMAND_ALIASES: ReadonlyMap<string, string> = new Map([
  ['topic', 'topics'],
  ['group', 'groups'],
  ['acl', 'acls'],
  ['user', 'users'],
  ['quota', 'quotas'],
  ['policy', 'policies'],
  ['schema', 'schemas'],
  ['mirrors', 'mirror'],
  ['config', 'configs'],
  ['transaction', 'transactions'],
  ['version', '--version'],
]);

const BOOTSTRAP_OPTION = '--bootstrap-server';
const BOOTSTRAP_ALIASES: readonly string[] = ['--brokers', '--broker-list'];
/** The options that may precede the command name. All take a value, and `start` has none of them. */
export const LEADING_OPTIONS: readonly string[] = [
  '-b',
  BOOTSTRAP_OPTION,
  ...BOOTSTRAP_ALIASES,
  '--bootstrap-controller',
  '-X',
  '--property',
  '--profile',
  '--command-config',
  '--timeout',
];

export function canonicalCommandName(name: string): string {
  return COMMAND_ALIASES.get(name) ?? name;
}

/** Resolves an alias of the command name, and moves leading connection options behind the arguments. */
export function normalizeArguments(args: readonly string[]): string[] {
  if (args[0] === 'help') return normalizeArguments([...args.slice(1), '--help']);
  const rest = [...args];
  const leading: string[] = [];
  for (;;) {
    const [first = '', second = ''] = rest;
    const name = /^--[^=]+|^-./.exec(first)?.[0] ?? '';
    if (!LEADING_OPTIONS.includes(name)) break;
    // The value may be attached, as in `-bhost` or `--brokers=host`.
    const value =
      first === name ? second : first.slice(name.startsWith('--') ? name.length + 1 : name.length);
    rest.splice(0, first === name ? 2 : 1);
    // The last --timeout wins.
    if (name === '--timeout' && rest.some((arg) => arg.split('=')[0] === name)) continue;
    // For `topics reassign`, --brokers after the command name means the target brokers.
    leading.push(BOOTSTRAP_ALIASES.includes(name) ? BOOTSTRAP_OPTION : name, value);
  }
  const [name] = rest;
  if (name === undefined || name.startsWith('-')) return [...args];
  rest[0] = canonicalCommandName(name);
  // For these two commands, the first argument is a topic.
  if (rest[1] === 'ls' && name !== 'produce' && name !== 'consume') rest[1] = 'list';
  const terminator = rest.indexOf('--');
  return rest.toSpliced(terminator < 0 ? rest.length : terminator, 0, ...leading);
}

/** Adds the aliases of `--bootstrap-server` to a command and its subcommands. */
export function addAliases(command: Command): void {
  const hasOption = (name: string): boolean => command.options.some(({ long }) => long === name);
  const addBootstrapServer = (value: string): string => {
    const previous = (command.getOptionValue('bootstrapServer') ?? []) as readonly string[];
    command.setOptionValueWithSource('bootstrapServer', [...previous, value], 'cli');
    return value;
  };
  if (hasOption(BOOTSTRAP_OPTION))
    for (const alias of BOOTSTRAP_ALIASES.filter((name) => !hasOption(name)))
      command.addOption(new Option(`${alias} <host:port>`).argParser(addBootstrapServer).hideHelp());
  for (const subcommand of command.commands) addAliases(subcommand);
}
