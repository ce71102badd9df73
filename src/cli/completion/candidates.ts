import type { Command, Option } from 'commander';
import { splitTypedLine } from './typed-line.ts';

/** A possible completion of the word at the cursor. */
export interface Candidate {
  readonly word: string;
  readonly description?: string;
}

/** Describes the option value or positional argument being completed. */
export interface ValuePlace {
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
export type ValueSource = (place: ValuePlace) => Promise<readonly Candidate[] | null>;

/** Returns the completions for the last word of `line`, or null if the shell should complete file names. */
export async function candidatesFor(
  line: string,
  { load, commands, start }: CommandTree,
  values: ValueSource,
): Promise<readonly Candidate[] | null> {
  const [, ...words] = splitTypedLine(line);
  const typed = words.pop() ?? '';
  const [name] = words;
  const loaded = name === undefined || name.startsWith('-') ? null : await load(name);
  if (loaded === null && name !== undefined && !name.startsWith('-')) return [];
  const walk = new Walk(loaded ?? start);
  for (const word of loaded === null ? words : words.slice(1)) walk.take(word);
  const found = await walk.complete(typed, values);
  if (found === null) return null;
  const first = name === undefined && !typed.startsWith('-') ? commands : [];
  return [...first, ...found].filter(({ word }) => word.startsWith(typed));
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
class Walk {
  #command: Command;
  /** The option whose value is expected next. */
  #open: Option | null = null;
  readonly #args: string[] = [];
  readonly #options = new Map<string, string[]>();
  #onlyArguments = false;

  constructor(command: Command) {
    this.#command = command;
  }

  take(word: string): void {
    if (this.#open !== null) {
      this.#add(this.#open, word);
      this.#open = null;
    } else if (word === '--') this.#onlyArguments = true;
    else if (!this.#onlyArguments && word.startsWith('-')) this.#takeOption(word);
    else {
      const below = this.#command.commands.find((command) => command.name() === word);
      if (below === undefined) this.#args.push(word);
      else this.#command = below;
    }
  }

  /** Returns the candidates for the last word. The caller filters them by prefix. */
  async complete(typed: string, values: ValueSource): Promise<readonly Candidate[] | null> {
    if (this.#open !== null) return await values(this.#valueOf(this.#open));
    const at = typed.indexOf('=');
    if (!this.#onlyArguments && typed.startsWith('--') && at > 0) {
      const option = this.#find(typed.slice(0, at));
      if (option === undefined) return [];
      const found = await values(this.#valueOf(option));
      return found?.map(({ word, ...rest }) => ({ word: `${option.long}=${word}`, ...rest })) ?? null;
    }
    if (!this.#onlyArguments && typed.startsWith('-')) return this.#optionCandidates();
    const { commands } = this.#command;
    if (commands.length > 0)
      return commands.map((command) => ({ word: command.name(), description: command.description() }));
    const declared = this.#command.registeredArguments;
    const argument = declared[this.#args.length] ?? declared.at(-1);
    if (argument === undefined || (this.#args.length >= declared.length && !argument.variadic)) return [];
    const found = await values({ ...this.#place(), option: null, placeholder: argument.name() });
    return found?.filter(({ word }) => !this.#args.includes(word)) ?? null;
  }

  #takeOption(word: string): void {
    const at = word.indexOf('=');
    if (word.startsWith('--') && at > 0) {
      const option = this.#find(word.slice(0, at));
      if (option !== undefined) this.#add(option, word.slice(at + 1));
      return;
    }
    const isJoined = !word.startsWith('--') && word.length > 2;
    const option = this.#find(isJoined ? word.slice(0, 2) : word);
    if (option === undefined) return;
    if (isJoined) this.#add(option, word.slice(2));
    else if (option.required) this.#open = option;
    else this.#add(option, '');
  }

  #add(option: Option, value: string): void {
    const long = option.long ?? '';
    this.#options.set(long, [...(this.#options.get(long) ?? []), value]);
  }

  #find(word: string): Option | undefined {
    return this.#command.options.find(({ short, long }) => short === word || long === word);
  }

  #optionCandidates(): Candidate[] {
    const wanted = this.#command
      .createHelp()
      .visibleOptions(this.#command)
      // Options with a custom parser are repeatable, so keep offering them.
      .filter(({ long, parseArg }) => parseArg !== undefined || !this.#options.has(long ?? ''));
    return wanted.flatMap(({ long, short, description }) => [
      ...(long ? [{ word: long, description }] : []),
      ...(short ? [{ word: short, description }] : []),
    ]);
  }

  #valueOf(option: Option): ValuePlace {
    const placeholder = /[<[]([^\]>]*)[\]>]/.exec(option.flags)?.[1] ?? '';
    return { ...this.#place(), option: option.long ?? null, placeholder };
  }

  #place() {
    return { command: this.#command, args: this.#args, options: this.#options };
  }
}
