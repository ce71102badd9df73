import { ErrorCode } from '../../base/errors.ts';
import { METADATA } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import { ClientError, type Done, responseError, toPromise } from '../../client/client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster, type Target } from '../../client/cluster.ts';
import type { MetadataResponse } from '../../protocol/messages/metadata.ts';

const DEFAULT_REQUEST_TIMEOUT_MS = 10_000;

/** Sends read-only requests to a source. It does not back off and retry, because its callers poll. */
export class SourceClient {
  readonly cluster: Cluster;

  constructor(ports: ClientPorts, options: ClientOptions) {
    const requestTimeoutMs = options.requestTimeoutMs ?? DEFAULT_REQUEST_TIMEOUT_MS;
    this.cluster = new Cluster(ports, { ...options, requestTimeoutMs, dryRun: true });
  }

  /** @throws ClientError */
  async send<Request, Response>(
    target: Target,
    call: Call<Request, Response>,
    buildRequest: (version: number) => NoInfer<Request>,
  ): Promise<Response> {
    const attempt = (): Promise<Response> =>
      toPromise((done: Done<Response>) => this.cluster.send(target, call, buildRequest, {}, done));
    try {
      return await attempt();
    } catch (error) {
      // The source may have closed an idle connection just now.
      if (asClientError(error).reason !== 'CONNECTION_CLOSED') throw error;
      return await attempt();
    }
  }

  /** Describes the named topics, or all. Only the brokers are cached. */
  async metadata(names: readonly string[] | null): Promise<MetadataResponse> {
    const topics = names?.map((name) => ({ name })) ?? null;
    const response = await this.send('any', METADATA, () => ({ topics, allowAutoTopicCreation: false }));
    requireSuccess('Metadata', response.errorCode);
    // A ZooKeeper broker lists neither brokers nor topics until the controller has contacted it.
    if (response.brokers.length === 0) throw responseError('Metadata', ErrorCode.BROKER_NOT_AVAILABLE);
    this.cluster.metadata.applyNodes(response);
    return response;
  }
}

export function requireSuccess(operation: string, errorCode: ErrorCode): void {
  if (errorCode !== ErrorCode.NONE) throw responseError(operation, errorCode);
}

/** Rethrows any other error. */
export function asClientError(error: unknown): ClientError {
  if (error instanceof ClientError) return error;
  throw error;
}
