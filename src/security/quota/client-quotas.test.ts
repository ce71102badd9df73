import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { MeteredRequest } from '../quotas.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ClientQuotas } from './client-quotas.ts';

const SAMPLE_COUNT = 11;
const SAMPLE_MS = 1000;
const FIRST_STRICT_CREATE_TOPICS = 6;

/** A user and a client ID. Null denotes the default entity, and undefined omits the component. */
type EntityNames = readonly [user?: string | null | undefined, clientId?: string | null];

/** A broker's quotas with a manual clock and mutable metadata. */
class QuotaFixture {
  nowMs = 1_000_000;
  image = MetadataImage.EMPTY;
  readonly quotas = new ClientQuotas({
    metadataCache: this,
    canActAsBroker: ({ connection }) => connection.principal !== 'User:mallory',
    monotonicMs: () => this.nowMs,
    sampleCount: SAMPLE_COUNT,
    sampleMs: SAMPLE_MS,
    mutationWindowSeconds: 11,
    defaultPartitions: 3,
  });

  apply(...records: MetadataRecord[]): void {
    const delta = new MetadataDelta(this.image);
    for (const record of records) delta.replay(record);
    this.image = delta.apply(this.image.provenance);
  }

  /** Sets a quota, or removes it if `value` is null. */
  set(key: string, names: EntityNames, value: number | null): void {
    const entity = [
      { entityType: 'user', entityName: names[0] },
      { entityType: 'client-id', entityName: names[1] },
    ].flatMap(({ entityType, entityName }) => (entityName === undefined ? [] : [{ entityType, entityName }]));
    this.apply(
      metadataRecord('ClientQuotaRecord', { entity, key, value: value ?? 0, remove: value === null }),
    );
  }

  produce(user: string, clientId: string, requestBytes: number): number {
    return this.quotas.produceThrottleMs(request({ user, clientId, requestBytes }));
  }
}

interface RequestOverrides extends Partial<Omit<MeteredRequest, 'connection'>> {
  readonly user?: string;
  readonly isReplica?: boolean;
}

function request({ user = 'ANONYMOUS', isReplica = false, ...rest }: RequestOverrides): MeteredRequest {
  const connection = { principal: `User:${user}`, peerHost: '127.0.0.1', listener: 'PLAINTEXT', isReplica };
  return {
    clientId: '',
    apiKey: ApiKey.PRODUCE,
    apiVersion: 9,
    requestBytes: 0,
    throttleMs: 0,
    connection,
    ...rest,
  };
}

test('throttles a producer until its rate falls to the quota, and keeps no meters without a quota', () => {
  const fixture = new QuotaFixture();
  assert.equal(fixture.produce('alice', 'app', 1e9), 0);
  assert.equal(fixture.quotas.meterCount, 0);
  fixture.set('producer_byte_rate', ['alice'], 1000);
  assert.equal(fixture.produce('alice', 'app', 10_000), 0, "ten seconds' worth fits in the window");
  assert.equal(fixture.produce('alice', 'other', 5000), 5000, "all of the user's clients share the quota");
  assert.equal(fixture.produce('bob', 'app', 1e9), 0);
  fixture.nowMs += 20_000;
  assert.equal(fixture.produce('alice', 'app', 10_000), 0);
  fixture.set('producer_byte_rate', ['alice'], 500);
  assert.equal(fixture.produce('alice', 'app', 0), 10_000, 'a quota change takes effect immediately');
  fixture.set('producer_byte_rate', ['alice'], null);
  assert.equal(fixture.produce('alice', 'app', 1e9), 0);
  assert.equal(fixture.quotas.meterCount, 0);
});

test('resolves quotas by precedence: user and client ID, user, default user, client ID', () => {
  const fixture = new QuotaFixture();
  const levels: readonly EntityNames[] = [
    [undefined, null],
    [undefined, 'app'],
    [null],
    [null, null],
    [null, 'app'],
    ['alice'],
    ['alice', null],
    ['alice', 'app'],
  ];
  for (const [i, names] of levels.entries()) {
    const rate = 10 ** (i + 1);
    fixture.set('producer_byte_rate', names, rate);
    // Producing twice the window's capacity throttles for one full window.
    assert.equal(fixture.produce('alice', 'app', rate * 20), 10_000, `level ${i}`);
    fixture.nowMs += 30_000;
  }
});

test('a client without an ID gets the default client ID quota', () => {
  const fixture = new QuotaFixture();
  fixture.set('producer_byte_rate', [undefined, null], 1000);
  assert.equal(fixture.produce('alice', '', 20_000), 10_000);
  assert.equal(fixture.produce('bob', '', 0), 10_000);
});

test('serves a consumer in full while it is within its quota and throttles it afterwards', () => {
  const fixture = new QuotaFixture();
  fixture.set('consumer_byte_rate', [undefined, 'app'], 1000);
  const consumer = request({ clientId: 'app' });
  const fetchThrottleMs = (fetchRequest: MeteredRequest) =>
    fixture.quotas.fetchThrottleMs(fetchRequest, 20_000);
  assert.equal(fetchThrottleMs(consumer), 0, 'one response may exceed the quota');
  assert.equal(fetchThrottleMs(consumer), 10_000);
  assert.equal(fetchThrottleMs(consumer), 10_000, 'a throttled response is not charged');
  assert.equal(fetchThrottleMs(request({ clientId: 'app', isReplica: true })), 0, 'followers are exempt');
  fixture.nowMs += 11_000;
  assert.equal(fetchThrottleMs(consumer), 0);
});

test('charges CPU time as a percentage of a second and exempts inter-broker requests', () => {
  const fixture = new QuotaFixture();
  const metadataRequest = request({ user: 'alice', apiKey: ApiKey.METADATA });
  assert.equal(fixture.quotas.requestThrottleMs(metadataRequest), null);
  fixture.set('request_percentage', ['alice'], 10);
  assert.equal(fixture.quotas.requestThrottleMs(request({ user: 'bob' })), null, 'bob has no quota');
  fixture.quotas.recordRequestTime(metadataRequest, 1000);
  assert.equal(fixture.quotas.requestThrottleMs(metadataRequest), 0);
  fixture.quotas.recordRequestTime(metadataRequest, 50);
  assert.equal(fixture.quotas.requestThrottleMs(metadataRequest), 500);
  fixture.quotas.recordRequestTime(metadataRequest, 5000);
  assert.equal(fixture.quotas.requestThrottleMs(metadataRequest), SAMPLE_MS, 'capped at one sample');
  assert.equal(
    fixture.quotas.requestThrottleMs(request({ user: 'alice', apiKey: ApiKey.WRITE_TXN_MARKERS })),
    null,
  );
  fixture.set('request_percentage', ['mallory'], 10);
  const unauthorized = request({ user: 'mallory', apiKey: ApiKey.WRITE_TXN_MARKERS });
  fixture.quotas.recordRequestTime(unauthorized, 5000);
  assert.equal(
    fixture.quotas.requestThrottleMs(unauthorized),
    SAMPLE_MS,
    'unauthorized inter-broker requests are charged',
  );
  const throttled = { ...metadataRequest, throttleMs: 500 };
  assert.equal(fixture.quotas.produceThrottleMs(throttled), 500, 'the longer throttle time wins');
  assert.equal(fixture.quotas.fetchThrottleMs(throttled, 10), 500);
});

test('the mutation quota rejects newer API versions and throttles older ones', () => {
  const fixture = new QuotaFixture();
  const mutationQuota = (apiVersion: number, clientId = 'app') => {
    const quota = fixture.quotas.mutationQuota(
      request({ clientId, apiKey: ApiKey.CREATE_TOPICS, apiVersion }),
    );
    assert.ok(quota !== null);
    return quota;
  };
  const topic = (numPartitions: number, assignments: readonly unknown[] = []) => ({
    name: 'new',
    numPartitions,
    assignments,
  });
  assert.equal(fixture.quotas.mutationQuota(request({})), null);
  fixture.set('controller_mutation_rate', [undefined, null], 1);
  const strict = mutationQuota(FIRST_STRICT_CREATE_TOPICS);
  assert.equal(strict.admitCreate(topic(20)), true, 'a burst may exceed the 11 available tokens');
  assert.equal(strict.throttleMs, 0);
  assert.equal(strict.admitCreate(topic(1)), false);
  assert.equal(strict.throttleMs, 9000);
  assert.equal(
    strict.admitDelete({ name: 'absent', topicId: undefined }),
    true,
    'deleting an unknown topic is free',
  );
  const old = mutationQuota(FIRST_STRICT_CREATE_TOPICS - 1);
  assert.equal(old.admitCreate(topic(-1)), true);
  assert.equal(old.throttleMs, 12_000, 'num.partitions is 3');
  assert.equal(old.admitCreate(topic(-1, [1, 2])), true);
  assert.equal(old.throttleMs, 14_000);
  fixture.nowMs += 13_000;
  for (let i = 0; i < 3; i++) mutationQuota(FIRST_STRICT_CREATE_TOPICS, `other-${i}`);
  assert.equal(
    mutationQuota(FIRST_STRICT_CREATE_TOPICS).admitCreate(topic(1)),
    false,
    'a bucket in debt is not evicted',
  );
  fixture.nowMs += 1000;
  assert.equal(mutationQuota(FIRST_STRICT_CREATE_TOPICS).admitCreate(topic(1)), true);
});

test('a request that exceeds the partition limit is not charged, since it will be rejected', () => {
  const fixture = new QuotaFixture();
  fixture.set('controller_mutation_rate', ['alice'], 1);
  const alice = request({
    user: 'alice',
    apiKey: ApiKey.CREATE_TOPICS,
    apiVersion: FIRST_STRICT_CREATE_TOPICS,
  });
  const topic = (numPartitions: number) => ({ name: 'new', numPartitions, assignments: [] });
  assert.equal(fixture.quotas.mutationQuota(alice)?.admitCreate(topic(2 ** 31 - 1)), true);
  assert.equal(fixture.quotas.mutationQuota(alice)?.admitCreate(topic(1)), true);
});

test('evicts the meters of idle clients', () => {
  const fixture = new QuotaFixture();
  fixture.set('producer_byte_rate', [undefined, null], 1000);
  for (let i = 0; i < 2000; i++) fixture.produce('', `client-${i}`, 1);
  assert.equal(fixture.quotas.meterCount, 2000);
  fixture.nowMs += SAMPLE_COUNT * SAMPLE_MS * 2;
  fixture.produce('', 'one', 1);
  assert.equal(fixture.quotas.meterCount, 1);
});
