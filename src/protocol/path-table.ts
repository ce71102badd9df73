import type { MessageLayout } from './layout.ts';

/**
 * Field paths for the error messages of one generated codec. Generated code refers to them by index, as
 * `PATHS[i]`.
 */
export class PathTable {
  readonly entries: string[] = [];
  readonly #prefix: string;

  constructor(layout: MessageLayout) {
    this.#prefix = `${layout.name} v${layout.version}`;
  }

  /** Registers `path` and returns the expression that evaluates to it. */
  of(path: string): string {
    return `PATHS[${this.entries.push(`${this.#prefix} ${path}`) - 1}]`;
  }
}
