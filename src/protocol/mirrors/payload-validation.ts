/** Validates the JSON of mirror commands and requests. Unknown fields are allowed, for later releases. */
import { isValidUuid } from '../../base/uuid.ts';
import { fitsInString } from '../decoding.ts';
import type { BrokerCommand, MirrorCommand, OperatorCommand, PartitionUpdate } from './mirror-commands.ts';
import { type MirrorRequest, parseObject } from './mirror-requests.ts';
import type { MirrorPartitionState, MirrorSeal, MirrorStop } from './mirror-state.ts';
import type { CutoverRequest } from './mirror-status.ts';
import type { CopiedOffset, OffsetCopy } from './offset-copy.ts';

/** Returns null if the value is valid, and otherwise the path of the invalid field within it. */
type Check = (value: unknown) => string | null;
type Fields<T> = { readonly [K in keyof T]-?: Check };
type Variants<T extends { readonly type: string }> = {
  readonly [V in T as V['type']]: Fields<Omit<V, 'type'>>;
};

const text = when((value) => typeof value === 'string' && fitsInString(value));
const flag = when((value) => typeof value === 'boolean');
const uuid = when((value) => typeof value === 'string' && isValidUuid(value));
const time = when(Number.isFinite);
const int32 = integer(-1, 2 ** 31 - 1);
const index = integer(0, 2 ** 31 - 1);
const int64 = integer(-(2 ** 63), 2 ** 63);
const mode = when((value) => value === 'promote' || value === 'failover');
const topicNames = nullable(list(text));
const RANGE = { startOffset: int64, endOffset: int64 };
const FENCE = { topic: text, topicId: uuid, generation: index };
const MIRROR = { mirror: text, salt: int64 };
const TOPIC = {
  partitionCount: integer(1, 2 ** 31 - 1),
  configs: map(text),
  sourceDeleteRetentionMs: nullable(time),
};
const fences = list(struct(FENCE));

const partitionState = struct<MirrorPartitionState>({
  version: int64,
  startOffset: nullable(int64),
  adoptedOffset: nullable(int64),
  epochs: list(when((value) => Array.isArray(value) && value.length === 3 && value.every(Number.isInteger))),
  synced: nullable(struct({ offset: int64, timeMs: time })),
  startedMs: nullable(time),
  sourceBrokerId: nullable(int32),
  sourceLeaderEpoch: nullable(int32),
  skipped: nullable(struct({ ...RANGE, earlier: list(struct(RANGE)), totalCount: int64 })),
  uncheckedEndOffset: int64,
  acceptedMs: time,
  unverifiedMs: nullable(time),
  stop: nullable(
    struct<MirrorStop>({ cause: text, message: text, loss: nullable(struct(RANGE)), isAccepted: flag }),
  ),
  seal: nullable(
    struct<MirrorSeal>({
      generation: index,
      leaderEpoch: int32,
      origin: struct({ leaderEpoch: index, endOffset: int64 }),
      endOffset: int64,
      sourceEndOffset: nullable(int64),
      openTransactions: list(struct({ sourceProducerId: int64, firstOffset: int64 })),
      openTransactionCount: index,
    }),
  ),
});

const acl = struct({
  resourceType: index,
  resourceName: text,
  resourcePatternType: index,
  principal: text,
  host: text,
  operation: index,
  permissionType: index,
});

const OPERATOR_COMMANDS: Variants<OperatorCommand> = {
  create: { mirror: text, sourceClusterId: text, settings: map(text) },
  alter: { mirror: text, settings: map(nullable(text)) },
  pause: { mirror: text, topics: topicNames },
  resume: {
    mirror: text,
    topics: topicNames,
    acceptedLosses: list(struct({ ...RANGE, topic: text, partition: index, cause: text })),
  },
  'mark-verified': {
    mirror: text,
    copies: list(struct({ topic: text, topicId: uuid, partition: index, unverifiedMs: time })),
  },
  delete: { mirror: text, deletesTopics: flag },
};

const BROKER_COMMANDS: Variants<BrokerCommand> = {
  'attach-topic': {
    ...MIRROR,
    ...TOPIC,
    topic: text,
    sourceTopicId: uuid,
    replicationFactor: int32,
    adoption: nullable(struct({ topicId: uuid, endOffsets: list(int64), syncedMs: nullable(time) })),
  },
  'update-topic': { ...MIRROR, ...FENCE, ...TOPIC },
  'update-partitions': {
    ...MIRROR,
    updates: list(
      struct<PartitionUpdate>({ ...FENCE, partition: index, leaderEpoch: int32, state: partitionState }),
    ),
  },
  'set-acls': { ...MIRROR, acls: list(acl) },
  'begin-cutover': { ...MIRROR, mode, topics: fences },
  'complete-cutover': { ...MIRROR, topics: fences },
  'roll-back': { ...MIRROR, topics: fences, reason: text },
};

const copiedOffset = struct<CopiedOffset>({
  topic: text,
  partition: index,
  offset: int64,
  metadata: text,
  endOffset: int64,
});

const REQUESTS: Variants<MirrorRequest> = {
  state: { mirror: nullable(text) },
  progress: { mirror: nullable(text) },
  syncs: {},
  'end-offsets': { topic: text },
  'copy-offsets': {
    copy: struct<OffsetCopy>({
      ...MIRROR,
      topics: fences,
      isPreview: flag,
      groups: list(struct({ groupId: text, offsets: list(copiedOffset) })),
      clampedShards: list(index),
    }),
  },
  change: { command: union(OPERATOR_COMMANDS) },
  'cut-over': {
    cutover: struct<CutoverRequest>({ mirror: text, mode, topics: topicNames, isPreview: flag }),
  },
};

/** Returns an error message if the payload is invalid. */
export function parseCommand(payload: Buffer): MirrorCommand | string {
  return parse(payload, union({ ...OPERATOR_COMMANDS, ...BROKER_COMMANDS })) as MirrorCommand | string;
}

/** Returns an error message if the payload is invalid. */
export function parseRequest(payload: Buffer): MirrorRequest | string {
  return parse(payload, union(REQUESTS)) as MirrorRequest | string;
}

function parse(payload: Buffer, check: Check): object | string {
  const value = parseObject(payload.toString());
  if (value === null) return 'The mirror request is not a JSON object.';
  const path = check(value);
  return path === null
    ? value
    : `Field ${path.slice(1)} of the mirror request is missing, invalid or too long.`;
}

function when(isValid: (value: unknown) => boolean): Check {
  return (value) => (isValid(value) ? null : '');
}

function integer(min: number, max: number): Check {
  return when(
    (value) => typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max,
  );
}

function nullable(check: Check): Check {
  return (value) => (value === null ? null : check(value));
}

function list(check: Check): Check {
  return (value) => (Array.isArray(value) ? firstInvalid(value.keys(), (i) => check(value[i])) : '');
}

function map(check: Check): Check {
  return (value) => (isObject(value) ? firstInvalid(Object.keys(value), (key) => check(value[key])) : '');
}

function struct<T>(fields: Fields<T>): Check {
  const names = Object.keys(fields) as (keyof T & string)[];
  return (value) => (isObject(value) ? firstInvalid(names, (name) => fields[name](value[name])) : '');
}

function union(variants: Readonly<Record<string, Readonly<Record<string, Check>>>>): Check {
  return (value) => {
    const variant = Object.entries(variants).find(([type]) => isObject(value) && value['type'] === type);
    return variant === undefined ? '.type' : struct(variant[1])(value);
  };
}

function firstInvalid<K extends string | number>(
  keys: Iterable<K>,
  check: (key: K) => string | null,
): string | null {
  for (const key of keys) {
    const path = check(key);
    if (path !== null) return `.${key}${path}`;
  }
  return null;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
