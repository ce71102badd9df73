import type { SendPart } from '../io/network.ts';

/** The client side of one Kafka API: supported versions, request encoding and response decoding. */
export interface Call<Request, Response> {
  readonly key: number;
  /** The API name used in error messages, such as `Produce`. */
  readonly name: string;
  /** The range of versions this client supports, inclusive. */
  readonly minVersion: number;
  readonly maxVersion: number;
  /** Whether the decoded response holds views into the frame, which must then outlive the callback. */
  readonly retainsFrame: boolean;
  /** Returns the complete frame, including its size prefix. */
  encode(version: number, correlationId: number, clientId: string, request: Request): readonly SendPart[];
  /**
   * Decodes the response frame in `[start, end)`, which excludes the size prefix.
   * @throws ProtocolError
   */
  decode(version: number, buffer: Buffer, start: number, end: number): Response;
}
