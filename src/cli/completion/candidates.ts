import type { Command, Option } from 'commander';
import { canonicalCommandName } from '../aliases.ts';
import { splitCommandLine } from './split-command-line.ts';

/** A possible completion of the word at the cursor. */
export interface Candidate {
  readonly word: string;
  readonly description?: string;
}

/** Describes the option value or positional argument being completed. */
export interface ValueContext {
  readonly command: Command;
  /** Long option name, such as `--topic`, or null for a positional argument. */
  readonly option: string | null;
  /** The value's placeholder in the help, such as `topic` or `name=value`. */
  readonly placeholder: string;
  /** Positional arguments before the cursor. */
  readonly args: readonly string[];
  /** Option values before the cursor, by long option name. */
  readonly options: ReadonlyMap<string, readonly string[]>;
}

/** Returns the candidates for a value, or null if the shell should complete file names. */
export type ValueSource = (context: ValueContext) => Promise<readonly Candidate[] | null>;

/** Returns the completions for the last word of `line`, or null if the shell should complete file names. */
export async function completeLine(
  line: string,
  { load, commands, start }: CommandTree,
  values: ValueSource,
): Promise<readonly Candidate[] | null> {
  const [, ...words] = splitCommandLine(line);
  const prefix = words.pop() ?? '';
  const [name] = words;
  // A line that does not begin with a command name runs the default command, `start`.
  const namedCommand =
    name === undefined || name.startsWith('-') ? null : await load(canonicalCommandName(name));
  if (namedCommand === null && name !== undefined && !name.startsWith('-')) return [];
  const parser = new PartialCommandParser(namedCommand ?? start);
  for (const word of namedCommand === null ? words : words.slice(1)) parser.consume(word);
  const isCommandName = name === undefined && !prefix.startsWith('-');
  const candidates = isCommandName ? commands : await parser.complete(prefix, values);
  return candidates?.filter(({ word }) => word.startsWith(prefix)) ?? null;
}

/**
 * The commands available for completion. `load` returns null for an unknown name, and `start` is the default
 * command.
 */
export interface CommandTree {
  readonly load: (name: string) => Promise<Command | null>;
  readonly commands: readonly Candidate[];
  readonly start: Command;
}

/** Tracks the current subcommand, arguments and options while consuming a command line word by word. */
class PartialCommandParser {
  #command: Command;
  /** The option whose value is expected next. */
  #pendingOption: Option | null = null;
  readonly #args: string[] = [];
  readonly #options = new Map<string, string[]>();
  #endOfOptions = false;

  constructor(command: Command) {
    this.#command = command;
  }

  consume(word: string): void {
    if (this.#pendingOption !== null) {
      this.#addOptionValue(this.#pendingOption, word);
      this.#pendingOption = null;
    } else if (word === '--') this.#endOfOptions = true;
    else if (!this.#endOfOptions && word.startsWith('-')) this.#consumeOption(word);
    else {
      const subcommand = this.#command.commands.find((command) => command.name() === word);
      if (subcommand === undefined) this.#args.push(word);
      else this.#command = subcommand;
    }
  }

  /** Returns the candidates for the last word. The caller filters them by prefix. */
  async complete(prefix: string, values: ValueSource): Promise<readonly Candidate[] | null> {
    if (this.#pendingOption !== null) return await values(this.#optionContext(this.#pendingOption));
    const separator = prefix.indexOf('=');
    if (!this.#endOfOptions && prefix.startsWith('--') && separator > 0) {
      const option = this.#findOption(prefix.slice(0, separator));
      if (option === undefined) return [];
      const candidates = await values(this.#optionContext(option));
      return candidates?.map(({ word, ...rest }) => ({ word: `${option.long}=${word}`, ...rest })) ?? null;
    }
    if (!this.#endOfOptions && prefix.startsWith('-')) return this.#optionCandidates();
    const { commands } = this.#command;
    if (commands.length > 0)
      return commands.map((command) => ({ word: command.name(), description: command.description() }));
    const declared = this.#command.registeredArguments;
    // Beyond the declared arguments, only a variadic last argument accepts more values.
    const argument = declared[this.#args.length] ?? declared.at(-1);
    if (argument === undefined || (this.#args.length >= declared.length && !argument.variadic)) return [];
    const candidates = await values({ ...this.#baseContext(), option: null, placeholder: argument.name() });
    return candidates?.filter(({ word }) => !this.#args.includes(word)) ?? null;
  }

  #consumeOption(word: string): void {
    const separator = word.indexOf('=');
    if (word.startsWith('--') && separator > 0) {
      const option = this.#findOption(word.slice(0, separator));
      if (option !== undefined) this.#addOptionValue(option, word.slice(separator + 1));
      return;
    }
    const hasAttachedValue = !word.startsWith('--') && word.length > 2;
    const option = this.#findOption(hasAttachedValue ? word.slice(0, 2) : word);
    if (option === undefined) return;
    if (hasAttachedValue) this.#addOptionValue(option, word.slice(2));
    // In Commander, `required` means that the option takes a value.
    else if (option.required) this.#pendingOption = option;
    else this.#addOptionValue(option, '');
  }

  #addOptionValue(option: Option, value: string): void {
    const long = option.long ?? '';
    this.#options.set(long, [...(this.#options.get(long) ?? []), value]);
  }

  #findOption(word: string): Option | undefined {
    return this.#command.options.find(({ short, long }) => short === word || long === word);
  }

  #optionCandidates(): Candidate[] {
    const available = this.#command
      .createHelp()
      .visibleOptions(this.#command)
      // Options with a custom parser are repeatable, so keep offering them.
      .filter(({ long, parseArg }) => parseArg !== undefined || !this.#options.has(long ?? ''));
    return available.flatMap(({ long, short, description }) => [
      ...(long ? [{ word: long, description }] : []),
      ...(short ? [{ word: short, description }] : []),
    ]);
  }

  #optionContext(option: Option): ValueContext {
    const placeholder = /[<[]([^\]>]*)[\]>]/.exec(option.flags)?.[1] ?? '';
    return { ...this.#baseContext(), option: option.long ?? null, placeholder };
  }

  #baseContext() {
    return { command: this.#command, args: this.#args, options: this.#options };
  }
}
