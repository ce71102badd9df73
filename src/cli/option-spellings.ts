/** Rewrites options that users know from other tools, such as `topics --describe --topic t -o json`. */
import type { Command } from 'commander';
import { formatAddress } from '../config/endpoints.ts';

interface Token {
  /** Null for a positional argument. */
  readonly option: string | null;
  readonly value: string | undefined;
  /** The arguments as typed. */
  readonly args: readonly string[];
}

/** The options that stand for a positional argument, by the kind of resource that it names. */
const RESOURCE_OPTIONS = { topic: ['--topic', '-t'], group: ['--group', '-g'] };
const OUTPUT_OPTIONS = ['--output', '-o'];
const VALUE_OPTIONS = [...Object.values(RESOURCE_OPTIONS).flat(), ...OUTPUT_OPTIONS, '--host', '--port'];

/**
 * Returns the arguments in the command's own syntax. A command line that is already valid is unchanged.
 * @param args the arguments after the command's name
 */
export function rewriteSpellings(root: Command, args: readonly string[]): string[] {
  if (root.commands.length > 0 && args[0] === 'help') return [...args.slice(1), '--help'];
  const tokens = tokenize([root, ...root.commands], args);
  const firstPositional = tokens.find(({ option }) => option === null);
  const subcommandOf = (token: Token | undefined): Command | undefined =>
    root.commands.find((command) => token?.args[0] === `${token?.option ? '--' : ''}${command.name()}`);
  const selector = [firstPositional, ...tokens.filter(({ option }) => option !== null)].find(subcommandOf);
  const command = subcommandOf(selector) ?? root;
  const rest = tokenize(
    [command],
    tokens.flatMap((token) => (token === selector ? [] : token.args)),
  );
  const rewritten = withResources(command, withBootstrapServer(command, withJson(command, rest)));
  if (!selector?.option && rewritten.every((token, i) => token === rest[i])) return [...args];
  return [...(command === root ? [] : [command.name()]), ...rewritten.flatMap((token) => token.args)];
}

function tokenize(commands: readonly Command[], args: readonly string[]): Token[] {
  const tokens: Token[] = [];
  for (let i = 0; i < args.length; i += tokens.at(-1)?.args.length ?? 1) {
    const arg = args[i] ?? '';
    if (arg === '--') return [...tokens, { option: null, value: undefined, args: args.slice(i) }];
    const [, option = null, attached] = /^(--[^=]+|-.)=?(.*)$/s.exec(arg) ?? [];
    const declared = commands.map((command) => findOption(command, arg)).find(Boolean);
    const takesNext = declared?.required ?? VALUE_OPTIONS.includes(arg);
    tokens.push({
      option,
      value: takesNext ? args[i + 1] : attached,
      args: args.slice(i, i + (takesNext ? 2 : 1)),
    });
  }
  return tokens;
}

/** `json` is not a valid value for any other `-o`. For `produce`, `--json` would change the input format. */
function withJson(command: Command, tokens: readonly Token[]): readonly Token[] {
  if (findOption(command, '--json') === undefined || command.name() === 'produce') return tokens;
  return tokens.map((token) =>
    OUTPUT_OPTIONS.includes(token.option ?? '') && token.value === 'json' ? optionToken('--json') : token,
  );
}

function withBootstrapServer(command: Command, tokens: readonly Token[]): readonly Token[] {
  // Where `--host` means something else, `--port` alone would suggest that both had been understood.
  if (!findOption(command, '--bootstrap-server') || findOption(command, '--host')) return tokens;
  const [host] = undeclared(command, tokens, ['--host']);
  const [port] = undeclared(command, tokens, ['--port']);
  if (host?.value === undefined) return tokens;
  const address =
    port === undefined ? host.value : formatAddress({ host: host.value, port: Number(port.value) });
  return [
    optionToken('--bootstrap-server', address),
    ...tokens.filter((token) => token !== host && token !== port),
  ];
}

function withResources(command: Command, tokens: readonly Token[]): readonly Token[] {
  const argument = command.registeredArguments[0]?.name() ?? '';
  const needsKind = argument === 'resource-type' && tokens.every(({ option }) => option !== null);
  for (const [kind, options] of Object.entries(RESOURCE_OPTIONS)) {
    const named = undeclared(command, tokens, options);
    const takesKind = needsKind || argument.startsWith(kind) || command.parent?.name() === `${kind}s`;
    if (named.length === 0 || !takesKind) continue;
    const args = [...(needsKind ? [kind] : []), ...named.map(({ value }) => value ?? '')];
    return [{ option: null, value: undefined, args }, ...tokens.filter((token) => !named.includes(token))];
  }
  return tokens;
}

/** Returns the uses of options that the command lacks. One whose value is missing is left for Commander. */
function undeclared(command: Command, tokens: readonly Token[], options: readonly string[]): Token[] {
  const names = options.filter((name) => findOption(command, name) === undefined);
  return tokens.filter(({ option, value = '' }) => names.includes(option ?? '') && /^[^-]/.test(value));
}

function findOption(command: Command, name: string) {
  return command.options.find(({ long, short }) => name === long || name === short);
}

function optionToken(option: string, value?: string): Token {
  return { option, value, args: value === undefined ? [option] : [option, value] };
}
