import type { Logger } from '../base/logger.ts';
import type { ForwardContext } from '../metadata/channel/controller-channel.ts';
import type { DispatchTable } from '../server/dispatch-table.ts';
import { OwnedFrame } from '../server/frame.ts';
import type { ResponseSink } from '../server/request-context.ts';

const SIZE_PREFIX_BYTES = 4;

/**
 * Handles requests forwarded by the broker in this process. They go through the same handlers as the inner
 * request of a remote broker's Envelope, but there is no Envelope to authorize or unwrap.
 */
export class LocalForwarding {
  readonly #table: DispatchTable;
  readonly #listener: string;
  readonly #logger: Logger;

  /** @param listener the name of the controller listener that other brokers use */
  constructor(table: DispatchTable, listener: string, logger: Logger) {
    this.#table = table;
    this.#listener = listener;
    this.#logger = logger;
  }

  /** Frames include their size prefix. `done` receives null on failure and may be called synchronously. */
  serve(frame: Buffer, client: ForwardContext, done: (response: Buffer | null) => void): void {
    const { principal, clientHost, isTokenAuthenticated = false } = client;
    const fail = (error: unknown): void => {
      this.#logger.error('Failed to handle forwarded request', {
        event: 'request.forwarded_failed',
        principal,
        error,
      });
      done(null);
    };
    const sink: ResponseSink = {
      encode: (context, body) => this.#table.encode(context, body),
      onCompleted: ({ outcome, parts }) =>
        done(outcome === 'responded' ? Buffer.concat(parts as Buffer[]) : null),
      onFailed: (_context, error) => fail(error),
      onFrameReleased: () => undefined,
      onUnblocked: () => undefined,
    };
    const connection = {
      // There is no network connection.
      id: -1,
      listener: this.#listener,
      peerHost: clientHost,
      principal,
      isTokenAuthenticated,
      isForwarded: true,
      isLocal: true,
      clientSoftwareName: '',
      clientSoftwareVersion: '',
      onClosed: null,
      isReplica: false,
    };
    const content = new OwnedFrame().set(frame.subarray(SIZE_PREFIX_BYTES));
    const request = this.#table.parse(connection, content, sink);
    // `parse` returns a string that describes the error if it rejects the request.
    if (typeof request === 'string') fail(request);
    else this.#table.handle(request);
  }
}
