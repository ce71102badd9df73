/** Answers that may be too large for one turn of the loop. */
import type { StepRunner } from '../base/step-runner.ts';
import { type Steps, stepsWhile } from '../base/steps.ts';
import { responseHead } from '../protocol/headers.ts';
import type { MessageSpec } from '../protocol/schema.ts';
import { elementSpec, SplitEncoding, type SplitSpec } from '../protocol/split-encoding.ts';
import type { RequestContext } from './request-context.ts';
import { GatheredParts } from './gathered-parts.ts';

/** Elements of the innermost array that are encoded at once: some hundred microseconds. */
const ELEMENTS_AT_ONCE = 256;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Encodes a response message in steps, split at an array, at an array within each of its elements, and so on.
 */
export class SteppedEncoding {
  readonly #response: MessageSpec;
  readonly #path: readonly string[];
  readonly #levels: readonly SplitEncoding[];

  /** @param path names of the arrays, from the outermost on; see `SplitEncoding` for which may be split */
  constructor(response: MessageSpec, path: readonly string[]) {
    this.#response = response;
    this.#path = path;
    let spec: SplitSpec = response;
    this.#levels = path.map((array, i) => {
      if (i > 0) spec = elementSpec(spec, path[i - 1] as string);
      return new SplitEncoding(spec, array);
    });
  }

  /** The whole frame. @throws ProtocolError when this version cannot carry the body. */
  *frame(version: number, correlationId: number, body: object): Steps<Buffer[]> {
    const parts = new GatheredParts();
    yield* this.#encode(0, { version, value: body as Fields, parts });
    const bytes = parts.finish();
    const bodyBytes = bytes.reduce((sum, { length }) => sum + length, 0);
    return [responseHead({ response: this.#response }, version, correlationId, bodyBytes), ...bytes];
  }

  *#encode(
    level: number,
    what: { readonly version: number; readonly value: Fields; readonly parts: GatheredParts },
  ): Steps<void> {
    const { version, value, parts } = what;
    const encoding = this.#levels[level] as SplitEncoding;
    const elements = value[this.#path[level] as string] as readonly Fields[];
    parts.add(encoding.head(version, value, elements.length));
    if (level < this.#levels.length - 1) {
      for (const element of elements) yield* this.#encode(level + 1, { version, value: element, parts });
    } else {
      for (let from = 0; from < elements.length; from += ELEMENTS_AT_ONCE) {
        parts.add(encoding.elements(version, elements.slice(from, from + ELEMENTS_AT_ONCE)));
        yield;
      }
    }
    parts.add(encoding.tail(version, value));
  }
}

/** Encodes an answer in steps. */
export function respondLarge<R extends object>(
  runner: StepRunner,
  context: RequestContext<R>,
  { body, encoding }: { readonly body: R; readonly encoding: SteppedEncoding },
): void {
  send(runner, context, encoding.frame(context.apiVersion, context.correlationId, body));
}

/** Makes an answer and encodes it, both in steps; small ones are there before the call returns. */
export function respondInSteps<R extends object>(
  runner: StepRunner,
  context: RequestContext<R>,
  answer: { readonly body: Steps<R>; readonly encoding: SteppedEncoding },
): void {
  const { apiVersion, correlationId } = context;
  const steps = function* (): Steps<Buffer[]> {
    const body = yield* answer.body;
    return yield* answer.encoding.frame(apiVersion, correlationId, body);
  };
  send(runner, context, steps());
}

function send<R extends object>(
  runner: StepRunner,
  context: RequestContext<R>,
  frame: Steps<Buffer[]>,
): void {
  const isWanted = (): boolean => !context.cancelled;
  runner.run(stepsWhile(isWanted, frame), (error, parts) => {
    if (error !== null) context.fail(error);
    else if (parts !== undefined) context.respondEncoded(parts);
  });
}
