/**
 * Computes subscription IDs with Kafka's formula. An ID depends only on the client and on what it must push,
 * so it stays valid when the client moves to another broker, including an Apache Kafka broker.
 */
import type { Uuid } from '../../../base/uuid.ts';
import type { Compute } from '../../../io/compute.ts';
import type { RequestedMetrics } from './subscriptions.ts';

const MIN_HASH_BUCKETS = 16;
const HASH_LOAD_FACTOR = 0.75;

export function computeSubscriptionId(
  compute: Pick<Compute, 'crc32c'>,
  clientInstanceId: Uuid,
  { prefixes, pushIntervalMs }: RequestedMetrics,
): number {
  const text = Buffer.from(`[${inHashSetOrder(prefixes).join(', ')}]${pushIntervalMs}`);
  const id = Buffer.from(clientInstanceId, 'base64url');
  const idHash = id.readInt32BE(0) ^ id.readInt32BE(4) ^ id.readInt32BE(8) ^ id.readInt32BE(12);
  return compute.crc32c(text, 0, text.length) ^ idHash;
}

/**
 * The iteration order of a Java `HashSet`. Within a bucket, Java uses the insertion order and this uses the
 * sort order. A mismatch only makes the client request its subscription again.
 */
function inHashSetOrder(texts: readonly string[]): string[] {
  let buckets = MIN_HASH_BUCKETS;
  while (texts.length > buckets * HASH_LOAD_FACTOR) buckets *= 2;
  const bucketOf = (text: string): number => {
    let hash = 0;
    for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
    return (hash ^ (hash >>> 16)) & (buckets - 1);
  };
  return texts
    .toSorted()
    .map((text) => ({ text, bucket: bucketOf(text) }))
    .sort((a, b) => a.bucket - b.bucket)
    .map(({ text }) => text);
}
