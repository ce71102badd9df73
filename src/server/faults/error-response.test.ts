import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ApiKey, API_KEYS, apiByKey } from '../../protocol/api-keys.ts';
import { codecOf } from '../../protocol/codec.ts';
import { type FieldLayout, layoutOf, type StructLayout } from '../../protocol/layout.ts';
import type { UntypedMessage } from '../../protocol/schema.ts';
import { buildErrorResponse, mentionsTopic } from './error-response.ts';

const PARTITION_ERROR = ErrorCode.NOT_LEADER_OR_FOLLOWER;

/** Builds a message with two elements in each array and distinct field values. */
function sample(struct: StructLayout): UntypedMessage {
  let next = 1;
  const valueOf = (type: FieldLayout['type'] | StructLayout): unknown => {
    if (typeof type !== 'string') return sampleOf(type);
    if (type === 'bool') return true;
    if (type === 'string') return `text ${next++}`;
    if (type === 'uuid') return ZERO_UUID;
    if (type === 'bytes' || type === 'records') return Buffer.from('x');
    return type === 'wideInt64' ? BigInt(next++) : next++;
  };
  const sampleOf = ({ fields }: StructLayout): UntypedMessage =>
    Object.fromEntries(
      fields
        .filter(({ present }) => present)
        .map(({ name, type, element }) => {
          if (type === 'array') return [name, [0, 1].map(() => valueOf(element ?? 'int32'))];
          return [name, valueOf(element ?? type)];
        }),
    );
  return sampleOf(struct);
}

/** Collects the error codes at every level of a response. */
function codesIn(value: unknown): unknown[] {
  if (Array.isArray(value)) return value.flatMap(codesIn);
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return [];
  return Object.entries(value).flatMap(([name, field]) =>
    /^(partitionE|e)rrorCode$/.test(name) ? [field] : codesIn(field),
  );
}

test('an error response can be built for every version of every API', () => {
  let count = 0;
  for (const api of API_KEYS)
    for (let version = api.minVersion; version <= api.maxVersion; version++) {
      const request = sample(layoutOf(api.request, version).root);
      const codec = codecOf(api.response, version);
      const response = codec.decode(codec.encode(buildErrorResponse(api, version, request, PARTITION_ERROR)));
      assert.ok(codesIn(response).includes(PARTITION_ERROR), `${api.name} ${version}: ${inspect(response)}`);
      assert.equal(response['throttleTimeMs'] ?? 0, 0);
      count++;
    }
  assert.ok(count > 200);
});

/** Builds the error response to `request`, keeping only identifiers and error codes. */
function summarizeErrorResponse(key: number, version: number, request: object, code: ErrorCode): unknown {
  const api = apiByKey(key);
  assert.ok(api !== null);
  const keptFields = new Set(['errorCode', 'topic', 'name', 'topicName', 'groupId', 'key']);
  const isKept = (name: string, value: unknown) =>
    keptFields.has(name) ||
    /^(index|partition(Index|Id)?)$/.test(name) ||
    (Array.isArray(value) && value.length > 0);
  return JSON.parse(
    JSON.stringify(buildErrorResponse(api, version, request, code), (name, value: unknown) =>
      name === '' || /^\d+$/.test(name) || isKept(name, value) ? value : undefined,
    ),
  );
}

test('a partition-level error is set on each requested partition', () => {
  const partitions = [{ partition: 3 }, { partition: 5 }];
  const request = { topics: [{ topic: 'a', partitions }], forgottenTopicsData: [] };
  const failed = [3, 5].map((partitionIndex) => ({ partitionIndex, errorCode: PARTITION_ERROR }));
  assert.deepEqual(summarizeErrorResponse(ApiKey.FETCH, 12, request, PARTITION_ERROR), {
    errorCode: 0,
    responses: [{ topic: 'a', partitions: failed }],
  });
  const dirs = [{ path: '/a', topics: [{ name: 't', partitions: [0] }] }];
  assert.deepEqual(summarizeErrorResponse(ApiKey.ALTER_REPLICA_LOG_DIRS, 2, { dirs }, PARTITION_ERROR), {
    results: [{ topicName: 't', partitions: [{ partitionIndex: 0, errorCode: PARTITION_ERROR }] }],
  });
});

test('a group-level error is set on the group as well as on its partitions', () => {
  const code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
  const topics = [{ name: 't', partitionIndexes: [4] }];
  const expectedTopics = [{ name: 't', partitions: [{ partitionIndex: 4, errorCode: code }] }];
  assert.deepEqual(
    summarizeErrorResponse(ApiKey.OFFSET_FETCH, 8, { groups: [{ groupId: 'g', topics }] }, code),
    {
      groups: [{ groupId: 'g', topics: expectedTopics, errorCode: code }],
    },
  );
  assert.deepEqual(summarizeErrorResponse(ApiKey.OFFSET_FETCH, 7, { groupId: 'g', topics }, code), {
    topics: expectedTopics,
    errorCode: code,
  });
  assert.deepEqual(summarizeErrorResponse(ApiKey.DELETE_GROUPS, 2, { groupsNames: ['g'] }, code), {
    results: [{ groupId: 'g', errorCode: code }],
  });
  assert.deepEqual(
    summarizeErrorResponse(ApiKey.OFFSET_FETCH, 7, { groupId: 'g', topics: null }, PARTITION_ERROR),
    {
      errorCode: PARTITION_ERROR,
    },
  );
});

test('mentionsTopic matches a topic by name or id', () => {
  const produce = apiByKey(ApiKey.PRODUCE)?.request;
  assert.ok(produce !== undefined, 'Produce has a schema');
  const request = { topicData: [{ name: 'a', topicId: 'id of a', partitionData: [] }] };
  assert.ok(mentionsTopic(produce, 12, request, (topic) => topic === 'a'));
  assert.ok(mentionsTopic(produce, 13, request, (topic) => topic === 'id of a'));
  assert.ok(!mentionsTopic(produce, 13, request, (topic) => topic === 'b'));
});
