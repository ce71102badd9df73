/**
 * Gives the registry's synchronous decisions the results of asynchronous workers. A decision that lacks a
 * result is abandoned, and `settle` starts it again on the current state once the result is known. Every
 * decision therefore sees one state from its first check to its records.
 */
import { isRegistryError, registryError } from '../errors.ts';
import { invalidSchema, resolveReferences, type SubjectSchema } from '../state/references.ts';
import type { RegistryState, StoredVersion } from '../state/registry-state.ts';
import type { Lifetime } from '../store/lifetime.ts';
import type { Analyzer } from './analyzer.ts';
import type { SchemaTask, TaskResult } from './tasks.ts';
import type { Canonical, Form, Source, Spelling } from './types.ts';

/** A request starts no task after this time. Results are cached, so a retry continues where it stopped. */
const ANALYSIS_TIMEOUT_MS = 30_000;

interface KeyedSource extends Source {
  readonly key: string;
}

type KeyedTask = SchemaTask & { readonly sources: readonly KeyedSource[] };

/** Abandons a decision. */
class ResultsPending extends Error {
  override readonly name = 'ResultsPending';
  readonly tasks: readonly KeyedTask[];

  constructor(tasks: readonly KeyedTask[]) {
    super('A schema has not been analyzed yet');
    this.tasks = tasks;
  }
}

/** The analyses of one request. The synchronous methods may be called only within `settle`. */
export class Analysis {
  readonly #analyzer: Analyzer;
  readonly #lifetime: Lifetime;
  readonly #user: string | null;
  /** Guarantees progress if the shared cache evicts a result before the decision uses it. */
  readonly #results = new Map<string, TaskResult>();
  readonly #deadlineMs: number;

  constructor(analyzer: Analyzer, lifetime: Lifetime, user: string | null) {
    this.#analyzer = analyzer;
    this.#lifetime = lifetime;
    this.#user = user;
    this.#deadlineMs = lifetime.clock.monotonicMs() + ANALYSIS_TIMEOUT_MS;
  }

  /** Repeats `decide` until it has every result that it needs. */
  async settle<T>(decide: (isRepeat: boolean) => Promise<T>): Promise<T> {
    for (let isRepeat = false; ; isRepeat = true) {
      try {
        return await decide(isRepeat);
      } catch (error) {
        if (!(error instanceof ResultsPending)) throw error;
        // One at a time, so that other requests' tasks run in between.
        for (const task of error.tasks) {
          const result = await this.#run(task);
          this.#results.set(keyOf(task), result);
          if ('reasons' in result && result.reasons.length > 0) break;
        }
      }
    }
  }

  /**
   * Returns null for an unknown format.
   * @throws RegistryError
   */
  async format(state: RegistryState, entry: SubjectSchema, format: string): Promise<string | null> {
    const result = await this.#run({ kind: 'format', sources: [this.#source(state, entry)], format });
    if ('invalid' in result) throw invalidSchema(result.invalid);
    return result.text;
  }

  /** @throws RegistryError if the schema is malformed or a reference is missing */
  canonicalize(state: RegistryState, schema: SubjectSchema, normalize: boolean): Canonical {
    const task = { kind: 'canonicalize', sources: [this.#source(state, schema)], normalize } as const;
    const result = this.#known(task);
    if (result === undefined) throw new ResultsPending([task]);
    if ('invalid' in result) throw invalidSchema(result.invalid);
    return result;
  }

  /** Whether the spelling is the version's stored text. */
  isStoredAs(entry: StoredVersion, { value }: Spelling): boolean {
    return this.#analyzer.digestOf(entry) === value;
  }

  /** Returns the spellings of each version. A malformed one has none. */
  spell(
    state: RegistryState,
    versions: readonly StoredVersion[],
    forms: readonly Form[],
  ): (readonly Spelling[])[] {
    const pending: KeyedTask[] = [];
    const spellings = versions.map((entry) => {
      const source = this.#storedSource(state, entry);
      if (typeof source === 'string') return [];
      const task = { kind: 'spell', sources: [source], forms } as const;
      const result = this.#known(task);
      if (result === undefined) pending.push(task);
      return result === undefined || 'invalid' in result ? [] : result.spellings;
    });
    if (pending.length > 0) throw new ResultsPending(pending);
    return spellings;
  }

  /**
   * Returns the first of `versions` that the candidate is not compatible with.
   * @throws RegistryError if there is none, but a comparison has no verdict
   */
  findIncompatible(
    state: RegistryState,
    candidate: SubjectSchema,
    versions: readonly StoredVersion[],
    directions: { readonly isBackward: boolean; readonly isForward: boolean },
  ): { readonly version: number; readonly reasons: readonly string[] } | undefined {
    const source = this.#source(state, candidate);
    const pending: KeyedTask[] = [];
    const failures: string[] = [];
    const compare = (entry: StoredVersion): readonly string[] => {
      if (entry.schemaType !== candidate.schemaType)
        return [`The schema type changed from ${entry.schemaType} to ${candidate.schemaType}`];
      const undecided = (reason: string): [] => {
        failures.push(`Cannot determine compatibility with version ${entry.version}. ${reason}`);
        return [];
      };
      const previous = this.#storedSource(state, entry);
      if (typeof previous === 'string') return undecided(previous);
      const task = { kind: 'compare', sources: [source, previous], ...directions } as const;
      const result = this.#known(task);
      if (result !== undefined) return 'invalid' in result ? undecided(result.invalid) : result.reasons;
      pending.push(task);
      return [];
    };
    for (const entry of versions) {
      const reasons = compare(entry);
      if (reasons.length === 0) continue;
      if (pending.length === 0) return { version: entry.version, reasons };
      break;
    }
    if (pending.length > 0) throw new ResultsPending(pending);
    if (failures[0] !== undefined) throw registryError('INVALID_SCHEMA', failures[0]);
    return undefined;
  }

  #known<Task extends KeyedTask>(task: Task): TaskResult<Task> | undefined {
    const key = keyOf(task);
    return (this.#results.get(key) ?? this.#analyzer.cached(key)) as TaskResult<Task> | undefined;
  }

  async #run<Task extends KeyedTask>(task: Task): Promise<TaskResult<Task>> {
    const known = this.#known(task);
    if (known !== undefined) return known;
    this.#lifetime.requireOpen();
    if (this.#lifetime.clock.monotonicMs() > this.#deadlineMs)
      throw registryError('OPERATION_TIMEOUT', 'Timed out parsing and comparing schemas; retry to continue');
    return (await this.#analyzer.run(keyOf(task), task, this.#user)) as TaskResult<Task>;
  }

  #source(state: RegistryState, content: SubjectSchema): KeyedSource {
    const analyzer = this.#analyzer;
    const references = [...resolveReferences(state, content)];
    const digests = references.map(([name, target]) => [name, analyzer.digestOf(target)]);
    return {
      type: content.schemaType,
      text: content.schema,
      dependencies: new Map(references.map(([name, { schema }]) => [name, schema])),
      key: analyzer.digest(JSON.stringify([content.schemaType, analyzer.digestOf(content), digests])),
    };
  }

  /** Returns the reason as a string if the version's references are broken. */
  #storedSource(state: RegistryState, entry: StoredVersion): KeyedSource | string {
    try {
      return this.#source(state, entry);
    } catch (error) {
      if (isRegistryError(error, 'INVALID_SCHEMA')) return error.message;
      throw error;
    }
  }
}

function keyOf(task: KeyedTask): string {
  const sources: readonly KeyedSource[] = task.sources;
  return JSON.stringify({ ...task, sources: sources.map(({ key }) => key) });
}
