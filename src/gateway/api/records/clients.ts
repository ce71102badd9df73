/** The Kafka clients that the records routes use on behalf of a caller. */
import { Cluster } from '../../../client/cluster.ts';
import { type Caller, CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import type { RouteContext, StreamBody } from '../../http/route.ts';
import { describeTopic, type ReaderOptions, TopicReader } from '../../../topic-data/scan/topic-reader.ts';

export type ReadContext<Query = unknown> = RouteContext<
  { readonly topic: string },
  Query & Pick<ReaderOptions, 'isolation'>
>;

/** How long a page waits for an unavailable partition before reporting it. */
export const PAGE_RETRY_MS = 2000;

function newCluster({ ports, clientOptions }: Caller): Cluster {
  return new Cluster(ports, { ...clientOptions, requestTimeoutMs: CLUSTER_TIMEOUT_MS });
}

/** For requests that the broker answers immediately. */
export function sharedCluster(caller: Caller): Cluster {
  return caller.shared(newCluster);
}

/** Runs a short read on the caller's shared connections. */
export async function withSharedReader<T>(
  context: ReadContext,
  use: (reader: TopicReader) => Promise<T>,
): Promise<T> {
  return await use(await openReader(sharedCluster(context.caller), context, PAGE_RETRY_MS));
}

/**
 * Opens a stream with connections of its own, so that its long or large fetches delay nothing else. They are
 * closed when the request is cancelled or the stream ends.
 */
export async function withStreamReader(
  context: ReadContext,
  retryMs: number,
  open: (reader: TopicReader) => Promise<StreamBody>,
): Promise<StreamBody> {
  const cluster = newCluster(context.caller);
  const close = (): void => {
    context.signal.removeEventListener('abort', close);
    cluster.close();
  };
  context.signal.addEventListener('abort', close);
  try {
    return { ...(await open(await openReader(cluster, context, retryMs))), close };
  } catch (error) {
    close();
    throw error;
  }
}

async function openReader(cluster: Cluster, context: ReadContext, retryMs: number): Promise<TopicReader> {
  const { params, query, signal, onLargeBatch } = context;
  const info = await describeTopic(cluster, params.topic, PAGE_RETRY_MS);
  return new TopicReader(cluster, info, {
    topic: params.topic,
    isolation: query.isolation,
    retryMs,
    signal,
    onLargeBatch,
  });
}
