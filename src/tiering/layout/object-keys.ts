/** Aiven's object keys: `{prefix}{topic}-{topicId}/{partition}/{offset}-{segmentId}.{suffix}`. */
import type { Uuid } from '../../base/uuid.ts';
import { readUnsignedVarint, varintEnd } from '../../base/varint.ts';
import type { RemoteSegment, TopicIdPartition } from '../metadata/remote-segment.ts';

export interface SegmentKeys {
  /** What the three keys have in common, without the period. */
  readonly base: string;
  readonly log: string;
  readonly indexes: string;
  /** Written last. */
  readonly manifest: string;
}

const PREFIX_TAG = 1;
const KEY_TAG = 2;
const OFFSET_DIGITS = 20;
const MANIFEST_KEY = /(?:^|\/)(\d{20})-([\w-]{22})\.rsm-manifest$/;

export function partitionPrefix(keyPrefix: string, { topic, topicId, partition }: TopicIdPartition): string {
  return `${keyPrefix}${topic}-${topicId}/${partition}/`;
}

/** The segment's custom metadata overrides the prefix and the rest of the key. */
export function segmentKeys(
  keyPrefix: string,
  partition: TopicIdPartition,
  segment: RemoteSegment,
): SegmentKeys {
  const overrides = parseOverrides(Buffer.from(segment.customMetadata ?? '', 'latin1'));
  const name = `${String(segment.startOffset).padStart(OFFSET_DIGITS, '0')}-${segment.id}`;
  const path = overrides?.get(KEY_TAG) ?? partitionPrefix('', partition) + name;
  const base = (overrides?.get(PREFIX_TAG) ?? keyPrefix) + path;
  return { base, log: `${base}.log`, indexes: `${base}.indexes`, manifest: `${base}.rsm-manifest` };
}

export function parseManifestKey(key: string): { readonly startOffset: number; readonly id: Uuid } | null {
  const [, digits, id] = MANIFEST_KEY.exec(key) ?? [];
  const startOffset = Number(digits);
  return id !== undefined && Number.isSafeInteger(startOffset) ? { startOffset, id } : null;
}

/** Returns null unless the bytes are a tagged field section. Other plugins have their own formats. */
function parseOverrides(bytes: Buffer): Map<number, string> | null {
  let position = 0;
  const readNumber = (): number => {
    if (position < 0) return 0;
    const value = readUnsignedVarint(bytes, position, bytes.length);
    position = Number.isNaN(value) ? -1 : varintEnd();
    return value;
  };
  const overrides = new Map<number, string>();
  for (let remaining = readNumber(); remaining > 0; remaining--) {
    const tag = readNumber();
    const sizeBytes = readNumber();
    const end = position + sizeBytes;
    if (position < 0 || end > bytes.length) return null;
    if (tag === PREFIX_TAG || tag === KEY_TAG) {
      const lengthBytes = readNumber() - 1;
      if (lengthBytes < 0 || position + lengthBytes !== end) return null;
      overrides.set(tag, bytes.toString('utf8', position, end));
    }
    position = end;
  }
  return position === bytes.length ? overrides : null;
}
