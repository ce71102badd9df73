/** Incremental encoding of responses that may be too large for one event loop iteration. */
import type { StepRunner } from '../base/step-runner.ts';
import { type Steps, stepsWhile } from '../base/steps.ts';
import { written } from '../protocol/encoding.ts';
import { encodeResponseHeader } from '../protocol/headers.ts';
import type { MessageSpec } from '../protocol/schema.ts';
import { elementSpec, SplitEncoder, type SplitSpec } from '../protocol/split-encoder.ts';
import type { RequestContext } from './request-context.ts';
import { ChunkCoalescer } from './chunk-coalescer.ts';

/** Elements of the innermost array to encode before yielding; a few hundred microseconds of work. */
const ELEMENTS_PER_STEP = 256;
/** Responses of one API that are built concurrently. */
export const MAX_CONCURRENT_RESPONSES = 4;

type Fields = Readonly<Record<string, unknown>>;

/** Encodes a response in steps by splitting it along a path of nested arrays. */
export class SteppedEncoding {
  readonly #response: MessageSpec;
  readonly #path: readonly string[];
  readonly #levels: readonly SplitEncoder[];

  /** @param path array field names, outermost first. See `SplitEncoder` for which arrays can be split. */
  constructor(response: MessageSpec, path: readonly string[]) {
    this.#response = response;
    this.#path = path;
    let spec: SplitSpec = response;
    this.#levels = path.map((array, i) => {
      if (i > 0) spec = elementSpec(spec, path[i - 1] as string);
      return new SplitEncoder(spec, array);
    });
  }

  /**
   * Encodes the complete frame.
   * @throws ProtocolError if the body cannot be represented in this version.
   */
  *frame(version: number, correlationId: number, body: object): Steps<Buffer[]> {
    const parts = new ChunkCoalescer();
    yield* this.#encode(0, { version, value: body as Fields, parts });
    const bytes = parts.finish();
    const bodyBytes = bytes.reduce((sum, { length }) => sum + length, 0);
    return [encodeResponseHeader({ response: this.#response }, version, correlationId, bodyBytes), ...bytes];
  }

  *#encode(
    level: number,
    state: { readonly version: number; readonly value: Fields; readonly parts: ChunkCoalescer },
  ): Steps<void> {
    const { version, value, parts } = state;
    const encoder = this.#levels[level] as SplitEncoder;
    const elements = value[this.#path[level] as string] as readonly Fields[];
    parts.add(encoder.head(version, value, elements.length));
    if (level < this.#levels.length - 1) {
      for (const element of elements) yield* this.#encode(level + 1, { version, value: element, parts });
    } else {
      for (let from = 0; from < elements.length; from += ELEMENTS_PER_STEP) {
        parts.add(encoder.elements(version, elements.slice(from, from + ELEMENTS_PER_STEP)));
        yield;
      }
    }
    parts.add(encoder.tail(version, value));
  }
}

/** Encodes a response in steps and sends it. */
export function respondLarge<R extends object>(
  runner: StepRunner,
  context: RequestContext<R>,
  { body, encoding }: { readonly body: R; readonly encoding: SteppedEncoding },
): void {
  send(runner, context, encoding.frame(context.apiVersion, context.correlationId, body));
}

/** Builds and encodes a response in steps. A small response completes synchronously. */
export function respondInSteps<R extends object>(
  runner: StepRunner,
  context: RequestContext<R>,
  response: { readonly body: Steps<R>; readonly encoding: SteppedEncoding },
): void {
  const { apiVersion, correlationId } = context;
  const steps = function* (): Steps<Buffer[]> {
    const body = yield* response.body;
    return yield* response.encoding.frame(apiVersion, correlationId, body);
  };
  send(runner, context, steps());
}

/** Sets `context.hasError` if a step encodes an error code. Other responses are encoded between the steps. */
export function* trackErrorCodes<T>(context: RequestContext, steps: Steps<T>): Steps<T> {
  for (;;) {
    written.hasErrorCode = false;
    const step = steps.next();
    context.hasError ||= written.hasErrorCode;
    if (step.done === true) return step.value;
    yield step.value;
  }
}

function send<R extends object>(
  runner: StepRunner,
  context: RequestContext<R>,
  frame: Steps<Buffer[]>,
): void {
  const isActive = (): boolean => !context.cancelled;
  runner.run(trackErrorCodes(context, stepsWhile(isActive, frame)), (error, parts) => {
    if (error !== null) context.fail(error);
    else if (parts !== undefined) context.respondEncoded(parts);
  });
}
