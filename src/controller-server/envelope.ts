/**
 * Envelope (KIP-590): a broker forwards a client's request together with the client's principal and address.
 * The inner request is handled as if the client had sent it directly. It and its response are embedded with
 * their headers but without size prefixes.
 */
import { ErrorCode } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { SendPart } from '../io/network.ts';
import { ApiKey, apiByKey } from '../protocol/api-keys.ts';
import { EnvelopeRequest, EnvelopeResponse } from '../protocol/messages/envelope.ts';
import { isNotControllerResponse } from '../protocol/not-controller-response.ts';
import { decodeAddress, decodePrincipal } from '../protocol/principal-bytes.ts';
import type { InputOf } from '../protocol/schema.ts';
import { AclOperation, type Authorizer, CLUSTER_RESOURCE, ResourceType } from '../security/authorizer.ts';
import { type ApiHandler, api, type DispatchTable } from '../server/dispatch-table.ts';
import { OwnedFrame } from '../server/frame.ts';
import type { ResponseSink, RequestContext } from '../server/request-context.ts';

type EnvelopeContext = RequestContext<InputOf<typeof EnvelopeResponse>>;

const SIZE_PREFIX_BYTES = 4;

/** Creates the Envelope handler, which dispatches inner requests through `table`. */
export function envelopeApi(table: DispatchTable, authorizer: Authorizer, logger: Logger): ApiHandler {
  return api({
    apiKey: ApiKey.ENVELOPE,
    minVersion: 0,
    maxVersion: 0,
    request: EnvelopeRequest,
    response: EnvelopeResponse,
    keepsFrame: true,
    handle(context, { requestData, requestPrincipal, clientHostAddress }) {
      const reject = (errorCode: ErrorCode) => context.respond({ responseData: null, errorCode });
      // The ACLs are not loaded yet. The broker retries on NOT_CONTROLLER, whereas an authorization failure
      // would be final for the client.
      if (authorizer.isLoading) return reject(ErrorCode.NOT_CONTROLLER);
      const isAllowed = authorizer.authorize(
        context,
        AclOperation.CLUSTER_ACTION,
        ResourceType.CLUSTER,
        CLUSTER_RESOURCE,
      );
      if (!isAllowed) return reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
      const forwarded = decodePrincipal(requestPrincipal);
      if (forwarded === null) return reject(ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE);
      const peerHost = decodeAddress(clientHostAddress);
      // A request header starts with its API key, an int16.
      const apiKey = requestData.length < 2 ? -1 : requestData.readInt16BE(0);
      if (peerHost === null || apiByKey(apiKey)?.forwardable !== true)
        return reject(ErrorCode.INVALID_REQUEST);
      const { id, listener } = context.connection;
      const client = {
        id,
        listener,
        peerHost,
        ...forwarded,
        isForwarded: true,
        clientSoftwareName: '',
        clientSoftwareVersion: '',
        onClosed: null,
        isReplica: false,
      };
      const sink = new EnvelopeSink(table, context, logger);
      const request = table.parse(client, new OwnedFrame().set(requestData), sink);
      // `parse` returns a string that describes the error if it rejects the request.
      if (typeof request === 'string') return reject(ErrorCode.UNSUPPORTED_VERSION);
      context.onCancelled = () => {
        request.context.cancelled = true;
        request.context.onCancelled?.();
      };
      return table.handle(request);
    },
  });
}

/** Wraps the response to the inner request in the Envelope response. */
class EnvelopeSink implements ResponseSink {
  readonly #table: DispatchTable;
  readonly #envelopeContext: EnvelopeContext;
  readonly #logger: Logger;
  #isNotController = false;

  constructor(table: DispatchTable, envelopeContext: EnvelopeContext, logger: Logger) {
    this.#logger = logger;
    this.#table = table;
    this.#envelopeContext = envelopeContext;
  }

  encode(context: RequestContext, body: object): SendPart[] {
    this.#isNotController = isNotControllerResponse(body);
    return this.#table.encode(context, body);
  }

  onCompleted({ outcome, parts }: RequestContext): void {
    if (outcome !== 'responded') return this.#envelopeContext.closeConnection();
    // The broker retries with another controller only if the envelope itself carries NOT_CONTROLLER.
    if (this.#isNotController)
      return this.#envelopeContext.respond({ responseData: null, errorCode: ErrorCode.NOT_CONTROLLER });
    const frame = Buffer.concat((parts ?? []) as Buffer[]);
    return this.#envelopeContext.respond({
      responseData: frame.subarray(SIZE_PREFIX_BYTES),
      errorCode: ErrorCode.NONE,
    });
  }

  /**
   * Responds with an error instead of closing the connection, which would fail the requests of other clients
   * and make the broker retry this request.
   */
  onFailed({ apiKey, apiVersion, connection }: RequestContext, error: unknown): void {
    const { principal } = connection;
    this.#logger.error('Failed to handle forwarded request', {
      event: 'request.forwarded_failed',
      apiKey,
      apiVersion,
      principal,
      error,
    });
    if (this.#envelopeContext.outcome === 'pending')
      this.#envelopeContext.respond({ responseData: null, errorCode: ErrorCode.UNKNOWN_SERVER_ERROR });
  }

  onFrameReleased(): void {}

  onUnblocked(): void {}
}
