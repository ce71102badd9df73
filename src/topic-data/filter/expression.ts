/** A compiled CEL expression over one record. */
import {
  type Environment,
  EvaluationError,
  ParseError,
  type ParseResult,
  TypeError as CelTypeError,
} from '@marcbachmann/cel-js';
import type { CodecRecord, Decoded, Part } from '../codec/formats.ts';
import { frameOf } from '../codec/framing.ts';
import { decodePlain } from '../codec/plain.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { createEnvironment, Evaluation, NO_SUCH_KEY } from './cel-environment.ts';
import { Rewrite } from './cel-rewrite.ts';
import { type MemberName, memberName, pickMembers } from './member-picker.ts';
import { valueOf } from './values.ts';

export interface FilterRecord extends CodecRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
}

/** A part is null if it is null in the record or was not needed. */
export interface DecodedParts extends Readonly<Record<Part, Decoded | null>> {
  /** Replaces `value` if only some of its members were decoded. */
  readonly members?: ReadonlyMap<string, unknown>;
}

const MAX_MESSAGE_LENGTH = 300;
const UNDECODABLE = 'undecodable';

/** Why an expression has no value for a record. */
export class Undecided {
  readonly reason: 'undecodable' | 'missing-field' | 'filter-error';
  readonly message: string;

  constructor(reason: Undecided['reason'], message: string) {
    this.reason = reason;
    this.message = message;
  }
}

/** Immutable, and slow to create. */
let environment: Environment | undefined;

export class Expression {
  readonly source: string;
  /** The parts that must be decoded. */
  readonly parts: readonly Part[];
  readonly #members: readonly MemberName[];
  readonly #rewrite: Rewrite;
  readonly #program: ParseResult;

  /** @throws TopicDataError `INVALID_FILTER` or `INVALID_FIELD`, whose message ends with the position */
  constructor(source: string, role: 'filter' | 'field') {
    this.source = source;
    const cel = (environment ??= createEnvironment());
    const step = <T>(run: () => T, toSource: (position: number) => number | undefined): T => {
      try {
        return run();
      } catch (error) {
        if (!isCelError(error)) throw error;
        const subject = role === 'field' ? `field ${JSON.stringify(source)}` : role;
        const message = `Invalid ${subject}: ${this.#describe(error, toSource(error.range?.start ?? 0))}`;
        throw new TopicDataError('invalid', `INVALID_${role.toUpperCase()}`, message);
      }
    };
    const rewrite = step(
      () => new Rewrite(cel.parse(source).ast),
      (position) => position,
    );
    this.#program = step(
      () => compile(cel, rewrite.text, role),
      (position) => rewrite.origins[position],
    );
    for (const node of rewrite.constantCalls)
      step(
        (): unknown => cel.evaluate(new Rewrite(node).text),
        () => node.start,
      );
    this.#rewrite = rewrite;
    const members = rewrite.identifiers.has('key') ? null : rewrite.valueMembers;
    this.#members = Array.from(members ?? [], memberName);
    this.parts = (['key', 'value'] as const).filter((part) => rewrite.identifiers.has(part));
  }

  /** Decodes only the selected members, if the value is a JSON object and nothing else is needed. */
  decodeMembers(record: CodecRecord): DecodedParts | null {
    const { value } = record;
    if (value === null || this.#members.length === 0 || frameOf(record, 'value') !== null) return null;
    const members = pickMembers(value, this.#members);
    return members && { key: null, value: null, members };
  }

  /** Returns a value or an `Undecided`. */
  evaluate(variables: Variables): unknown {
    variables._run = new Evaluation(this.#rewrite.patterns);
    // The library throws for each missing field, and capturing the stack would dominate the scan.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    try {
      return this.#program(variables);
    } catch (error) {
      // Built-in functions also throw native errors, such as for an unknown time zone.
      if (!isCelError(error))
        return new Undecided('filter-error', (error as Error).message.slice(0, MAX_MESSAGE_LENGTH));
      if (error.code === UNDECODABLE) return new Undecided(UNDECODABLE, error.summary);
      if (error.code === NO_SUCH_KEY && this.#rewrite.selectsFromValue && variables.isValueUnparsed)
        return new Undecided(UNDECODABLE, 'The value is neither valid JSON nor decoded by a schema');
      const message = this.#describe(error, this.#rewrite.origins[error.range?.start ?? 0]);
      return new Undecided(error.code === NO_SUCH_KEY ? 'missing-field' : 'filter-error', message);
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
    }
  }

  #describe({ summary, code }: CelError, position = 0): string {
    const lines = this.source.slice(0, position).split('\n');
    const hint = code === 'unknown_variable' ? ' (write a field as value.name, and quote strings)' : '';
    const problem = summary.replace(/^No such key/, 'No such field').replace(/character: =$/, '$& (use ==)');
    const column = (lines.at(-1) as string).length + 1;
    return `${problem.slice(0, MAX_MESSAGE_LENGTH)}${hint} at line ${lines.length}, column ${column}`;
  }
}

/** A record as expressions see it. Each variable is converted when it is first used. */
export class Variables {
  _run: Evaluation | null = null;
  readonly #record: FilterRecord;
  readonly #decoded: DecodedParts;
  readonly #isForDisplay: boolean;
  #key: unknown;
  #value: unknown;
  #headers: Map<string, string | null> | undefined;

  constructor(record: FilterRecord, decoded: DecodedParts, isForDisplay: boolean) {
    this.#record = record;
    this.#decoded = decoded;
    this.#isForDisplay = isForDisplay;
  }

  get key(): unknown {
    return (this.#key ??= this.#convert(this.#decoded.key));
  }

  get value(): unknown {
    return (this.#value ??= this.#decoded.members ?? this.#convert(this.#decoded.value));
  }

  /** Whether the value was used and may have fields that cannot be read, unlike text or a tombstone. */
  get isValueUnparsed(): boolean {
    const encoding = this.#decoded.value?.encoding;
    if (typeof this.#value !== 'string') return false;
    return encoding === 'base64' || (encoding === 'text' && this.#value.trimStart().startsWith('{'));
  }

  /** The last of repeated headers wins, as with Kafka's `lastHeader`. */
  get headers(): Map<string, string | null> {
    return (this.#headers ??= new Map(
      Array.from(
        this.#record.headers,
        ({ key, value }) => [key.toString(), value && decodePlain(value).text] as const,
      ),
    ));
  }

  get timestamp(): Date {
    return new Date(this.#record.timestampMs);
  }

  get partition(): bigint {
    return BigInt(this.#record.partition);
  }

  get offset(): bigint {
    return BigInt(this.#record.offset);
  }

  #convert(decoded: Decoded | null): unknown {
    if (decoded?.failure) throw new EvaluationError({ code: UNDECODABLE, message: decoded.failure.message });
    return decoded && valueOf(decoded, this.#isForDisplay);
  }
}

function compile(cel: Environment, text: string, role: 'filter' | 'field'): ParseResult {
  const program = cel.parse(text);
  const { error, type } = program.check();
  if (error !== undefined) throw error;
  if (role === 'filter' && type !== 'bool' && type !== 'dyn')
    throw new CelTypeError(`Expected a condition, but got ${type}`);
  return program;
}

type CelError = ParseError | CelTypeError | EvaluationError;

function isCelError(error: unknown): error is CelError {
  return error instanceof EvaluationError || error instanceof ParseError || error instanceof CelTypeError;
}
