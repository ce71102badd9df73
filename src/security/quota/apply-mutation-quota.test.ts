import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MeteredRequest, type Quotas, type MutationQuota, unlimited } from '../quotas.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { applyMutationQuota } from './apply-mutation-quota.ts';

const THROTTLING_QUOTA_EXCEEDED = 89;

/** Rejects the topic named `over-quota`. */
const mutationQuota: MutationQuota = {
  admitCreate: ({ name }) => name !== 'over-quota',
  admitDelete: ({ name }) => name !== 'over-quota',
  admitAddPartitions: ({ name }) => name !== 'over-quota',
  throttleMs: 700,
};
const quotas: Quotas = { ...unlimited, mutationQuota: () => mutationQuota };

function contextOf(apiKey: number, apiVersion: number): MeteredRequest & { throttleMs: number } {
  const connection = { principal: 'User:a', peerHost: '127.0.0.1', listener: 'PLAINTEXT', isReplica: false };
  return { clientId: '', apiKey, apiVersion, requestBytes: 0, throttleMs: 0, connection };
}

test('removes topics that exceed the quota from the request and reports them in the response', () => {
  const cases = [
    {
      apiKey: ApiKey.CREATE_TOPICS,
      apiVersion: 7,
      field: 'topics',
      resultField: 'topics',
      toEntry: (name: string) => ({ name }),
    },
    {
      apiKey: ApiKey.CREATE_PARTITIONS,
      apiVersion: 3,
      field: 'topics',
      resultField: 'results',
      toEntry: (name: string) => ({ name }),
    },
    {
      apiKey: ApiKey.DELETE_TOPICS,
      apiVersion: 6,
      field: 'topics',
      resultField: 'responses',
      toEntry: (name: string) => ({ name }),
    },
    {
      apiKey: ApiKey.DELETE_TOPICS,
      apiVersion: 5,
      field: 'topicNames',
      resultField: 'responses',
      toEntry: (name: string) => name,
    },
  ];
  for (const { apiKey, apiVersion, field, resultField, toEntry } of cases) {
    const context = contextOf(apiKey, apiVersion);
    const limited = applyMutationQuota(quotas, context, {
      [field]: [toEntry('within-quota'), toEntry('over-quota')],
    });
    assert.ok(limited !== null);
    assert.deepEqual(limited.request, { [field]: [toEntry('within-quota')] });
    const response = limited.complete({ [resultField]: [{ name: 'within-quota', errorCode: 0 }] }) as Record<
      string,
      unknown
    >;
    assert.deepEqual(response[resultField], [
      { name: 'within-quota', errorCode: 0 },
      { name: 'over-quota', errorCode: THROTTLING_QUOTA_EXCEEDED, errorMessage: null },
    ]);
    assert.equal(context.throttleMs, 700);
  }
});

test('ignores other APIs, validate-only requests and clients without a quota', () => {
  assert.equal(applyMutationQuota(quotas, contextOf(ApiKey.METADATA, 9), { topics: [] }), null);
  assert.equal(
    applyMutationQuota(quotas, contextOf(ApiKey.CREATE_TOPICS, 7), { topics: [], validateOnly: true }),
    null,
  );
  assert.equal(applyMutationQuota(unlimited, contextOf(ApiKey.CREATE_TOPICS, 7), { topics: [] }), null);
  assert.equal(applyMutationQuota(undefined, contextOf(ApiKey.CREATE_TOPICS, 7), { topics: [] }), null);
});
