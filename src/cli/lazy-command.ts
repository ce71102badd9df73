import type { Command } from 'commander';

/** A command whose code is loaded only when it is invoked, which keeps CLI startup fast. */
export interface LazyCommand {
  readonly name: string;
  /** One-line description for `odradek --help`. */
  readonly summary: string;
  load(): Promise<Command>;
}
