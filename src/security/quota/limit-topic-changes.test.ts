import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MeteredRequest, type Quotas, type TopicChanges, unlimited } from '../quotas.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { limitTopicChanges } from './limit-topic-changes.ts';

const THROTTLING_QUOTA_EXCEEDED = 89;

/** Rejects the topic named `over`. */
const changes: TopicChanges = {
  mayCreate: ({ name }) => name !== 'over',
  mayDelete: ({ name }) => name !== 'over',
  mayExtend: ({ name }) => name !== 'over',
  throttleMs: 700,
};
const quotas: Quotas = { ...unlimited, topicChanges: () => changes };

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
      answers: 'topics',
      named: (name: string) => ({ name }),
    },
    {
      apiKey: ApiKey.CREATE_PARTITIONS,
      apiVersion: 3,
      field: 'topics',
      answers: 'results',
      named: (name: string) => ({ name }),
    },
    {
      apiKey: ApiKey.DELETE_TOPICS,
      apiVersion: 6,
      field: 'topics',
      answers: 'responses',
      named: (name: string) => ({ name }),
    },
    {
      apiKey: ApiKey.DELETE_TOPICS,
      apiVersion: 5,
      field: 'topicNames',
      answers: 'responses',
      named: (name: string) => name,
    },
  ];
  for (const { apiKey, apiVersion, field, answers, named } of cases) {
    const context = contextOf(apiKey, apiVersion);
    const limited = limitTopicChanges(quotas, context, { [field]: [named('in'), named('over')] });
    assert.ok(limited !== null);
    assert.deepEqual(limited.request, { [field]: [named('in')] });
    const answer = limited.complete({ [answers]: [{ name: 'in', errorCode: 0 }] }) as Record<string, unknown>;
    assert.deepEqual(answer[answers], [
      { name: 'in', errorCode: 0 },
      { name: 'over', errorCode: THROTTLING_QUOTA_EXCEEDED, errorMessage: null },
    ]);
    assert.equal(context.throttleMs, 700);
  }
});

test('ignores other APIs, validate-only requests and clients without a quota', () => {
  assert.equal(limitTopicChanges(quotas, contextOf(ApiKey.METADATA, 9), { topics: [] }), null);
  assert.equal(
    limitTopicChanges(quotas, contextOf(ApiKey.CREATE_TOPICS, 7), { topics: [], validateOnly: true }),
    null,
  );
  assert.equal(limitTopicChanges(unlimited, contextOf(ApiKey.CREATE_TOPICS, 7), { topics: [] }), null);
  assert.equal(limitTopicChanges(undefined, contextOf(ApiKey.CREATE_TOPICS, 7), { topics: [] }), null);
});
