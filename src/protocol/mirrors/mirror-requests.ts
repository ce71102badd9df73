/** The mirror requests that a broker serves. Each result is a list of items. */
import type { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { MirrorResult } from '../extensions/mirror-messages.ts';
import type { OperatorCommand } from './mirror-commands.ts';
import type {
  CutoverRequest,
  CutoverResult,
  MirrorDescription,
  MirrorPartitionDescription,
  MirrorProgress,
  MirrorSyncStatus,
  MirrorTopicDescription,
} from './mirror-status.ts';
import type { OffsetCopy, OffsetCopyResult } from './offset-copy.ts';

/** A null `mirror` selects all mirrors. */
export type MirrorRequest =
  | { readonly type: 'state'; readonly mirror: string | null }
  | { readonly type: 'progress'; readonly mirror: string | null }
  | { readonly type: 'syncs' }
  | { readonly type: 'end-offsets'; readonly topic: string }
  | { readonly type: 'copy-offsets'; readonly copy: OffsetCopy }
  | { readonly type: 'change'; readonly command: OperatorCommand }
  | { readonly type: 'cut-over'; readonly cutover: CutoverRequest };

/** A topic belongs to the preceding mirror, and a partition to the preceding topic. */
export type StateItem =
  | { readonly mirror: Omit<MirrorDescription, 'sync' | 'topics'> }
  | { readonly topic: Omit<MirrorTopicDescription, 'partitions'> }
  | { readonly partition: Omit<MirrorPartitionDescription, 'progress'>; readonly leaderId: number };

export interface PartitionEnd {
  readonly topicId: Uuid;
  readonly partition: number;
  /** The leader's log end offset. */
  readonly endOffset: number;
}

interface Items {
  state: StateItem;
  progress: MirrorProgress;
  syncs: MirrorSyncStatus;
  'end-offsets': PartitionEnd;
  'copy-offsets': OffsetCopyResult;
  change: never;
  'cut-over': CutoverResult;
}

export type ItemOf<R extends MirrorRequest> = Items[R['type']];

const ITEMS_PER_STEP = 128;
/** A message may quote its request, and must fit in a protocol string. */
const MAX_MESSAGE_LENGTH = 4000;

export function isWrite(request: MirrorRequest): boolean {
  if (request.type === 'cut-over') return !request.cutover.isPreview;
  return request.type === 'change' || request.type === 'copy-offsets';
}

export function emptyResult(errorCode: ErrorCode, message: string | null = null): MirrorResult {
  return { errorCode, errorMessage: message?.slice(0, MAX_MESSAGE_LENGTH) ?? null, items: Buffer.alloc(0) };
}

export function* encodeItems(items: Iterable<object>): Steps<Buffer> {
  const chunks: Buffer[] = [];
  const lines: string[] = [];
  for (const item of items) {
    if (lines.push(`${JSON.stringify(item)}\n`) < ITEMS_PER_STEP) continue;
    chunks.push(Buffer.from(lines.splice(0).join('')));
    yield;
  }
  return Buffer.concat([...chunks, Buffer.from(lines.join(''))]);
}

/** Returns null unless every line is a JSON object. */
export function* decodeItems(bytes: Buffer): Steps<object[] | null> {
  const items: object[] = [];
  for (let start = 0; start < bytes.length;) {
    const end = bytes.indexOf('\n', start);
    const item = end < 0 ? null : parseObject(bytes.toString('utf8', start, end));
    if (item === null) return null;
    if (items.push(item) % ITEMS_PER_STEP === 0) yield;
    start = end + 1;
  }
  return items;
}

export function parseObject(json: string): object | null {
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'object' ? value : null;
  } catch {
    return null;
  }
}
