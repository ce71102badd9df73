import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ConfigOperationType } from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, createTopics } from '../testing/controller-harness.ts';

const { BROKER, TOPIC } = ConfigResourceType;
const DISABLE = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' };

type Configs = Readonly<Record<string, string | null>>;
type Outcome = { readonly errorCode: number; readonly errorMessage?: string | null | undefined } | undefined;

function start(settings: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness({ 'odradek.remote.storage': '/store', ...settings });
  for (const id of [1, 2]) harness.startBroker(id);
  return harness;
}

function createTiered(harness: ControllerHarness, topic: string, values: Configs = {}): Outcome {
  const configs = Object.entries({ 'remote.storage.enable': ' TRUE', ...values }).map(([name, value]) => ({
    name,
    value,
  }));
  return harness.send(ApiKey.CREATE_TOPICS, createTopics([{ name: topic, configs }])).response.topics[0];
}

function alter(
  harness: ControllerHarness,
  resourceType: number,
  resourceName: string,
  values: Configs,
): Outcome {
  const { DELETE, SET } = ConfigOperationType;
  const configs = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? DELETE : SET,
  }));
  const request = { resources: [{ resourceType, resourceName, configs }], validateOnly: false };
  return harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, request).response.responses[0];
}

function accepted(outcome: Outcome): void {
  assert.equal(outcome?.errorCode, ErrorCode.NONE, outcome?.errorMessage ?? '');
}

function rejected(outcome: Outcome, message: RegExp, code: number = ErrorCode.INVALID_CONFIG): void {
  assert.match(outcome?.errorMessage ?? '', message);
  assert.equal(outcome?.errorCode, code);
}

test('a tiered topic needs tiered storage, and is neither compacted nor internal', () => {
  rejected(createTiered(start({ 'odradek.remote.storage': '' }), 'a'), /which is disabled/);
  const harness = start();
  rejected(createTiered(harness, 'a', { 'cleanup.policy': 'delete,compact' }), /compacted/);
  for (const topic of ['__share_group_state', REMOTE_LOG_METADATA_TOPIC])
    rejected(createTiered(harness, topic), /internal topic/);
  accepted(createTiered(harness, 'a', { 'cleanup.policy': '' }));
  rejected(alter(harness, TOPIC, 'a', { 'cleanup.policy': 'compact' }), /compacted/);
});

for (const unit of ['ms', 'bytes'])
  test(`copy lag, local retention and total retention in ${unit} must be in ascending order`, () => {
    const harness = start();
    accepted(createTiered(harness, 'a'));
    const set = (lag: number, local: number, total: number, isCopyDisabled = false): Outcome =>
      alter(harness, TOPIC, 'a', {
        [`remote.copy.lag.${unit}`]: String(lag),
        [`local.retention.${unit}`]: String(local),
        [`retention.${unit}`]: String(total),
        'remote.log.copy.disable': String(isCopyDisabled),
      });
    [
      set(5, 5, 5),
      set(9, -1, -1),
      set(9, -2, -1),
      set(-1, 0, 5),
      set(0, 5, 5, true),
      set(0, -2, 5, true),
    ].forEach(accepted);
    rejected(set(0, 6, 5), /6 for local.retention/);
    rejected(set(0, -1, 5), /-1 for local.retention/);
    rejected(set(5, 4, 9), /copy.lag.*exceed local.retention/);
    rejected(set(6, -2, 5), /copy.lag.*exceed retention/);
    rejected(set(0, 4, 5, true), /must be -2 or equal/);
  });

test('every way to disable tiering requires remote.log.delete.on.disable', () => {
  const harness = start();
  accepted(createTiered(harness, 'a'));
  for (const value of ['false', null])
    rejected(alter(harness, TOPIC, 'a', { 'remote.storage.enable': value }), /delete.on.disable/);
  const legacy = {
    resources: [{ resourceType: TOPIC, resourceName: 'a', configs: [] }],
    validateOnly: false,
  };
  rejected(harness.send(ApiKey.ALTER_CONFIGS, legacy).response.responses[0], /delete.on.disable/);
  accepted(alter(harness, TOPIC, 'a', DISABLE));
});

test('a tiered topic cannot inherit compaction from a dynamic default', () => {
  for (const broker of ['', '2']) {
    const harness = start();
    accepted(createTiered(harness, 'a'));
    rejected(alter(harness, BROKER, broker, { 'log.cleanup.policy': 'compact' }), /every tiered topic/);
    accepted(alter(harness, TOPIC, 'a', { 'cleanup.policy': 'delete' }));
    accepted(alter(harness, BROKER, broker, { 'log.cleanup.policy': 'compact' }));
    rejected(alter(harness, TOPIC, 'a', { 'cleanup.policy': null }), /compacted/);
    rejected(createTiered(harness, 'b'), /compacted/);
  }
});

test('removing a dynamic default cannot expose a tiered topic to static compaction', () => {
  const harness = start({ 'log.cleanup.policy': 'compact' });
  accepted(alter(harness, BROKER, '', { 'log.cleanup.policy': 'delete' }));
  accepted(createTiered(harness, 'a'));
  rejected(alter(harness, BROKER, '', { 'log.cleanup.policy': null }), /every tiered topic/);
});

test('a lowered default retention does not block unrelated topic configs', () => {
  const harness = start();
  accepted(createTiered(harness, 'a', { 'local.retention.ms': '10' }));
  accepted(alter(harness, BROKER, '', { 'log.retention.ms': '5' }));
  accepted(alter(harness, TOPIC, 'a', { 'segment.ms': '7' }));
  rejected(alter(harness, TOPIC, 'a', { 'local.retention.ms': '11' }), /must not exceed/);
});

test('__remote_log_metadata cannot be deleted or repartitioned while a topic is tiered', () => {
  const harness = start();
  const name = REMOTE_LOG_METADATA_TOPIC;
  harness.createTopic(name, [[1]]);
  const topicId = harness.controller.image.topics.byName(name)?.id ?? ZERO_UUID;
  const remove = (byId: boolean): Outcome => {
    const topics = [byId ? { name: null, topicId } : { name, topicId: ZERO_UUID }];
    return harness.send(ApiKey.DELETE_TOPICS, { topics, topicNames: [], timeoutMs: 1 }).response.responses[0];
  };
  const request = { topics: [{ name, count: 2, assignments: null }], timeoutMs: 1, validateOnly: false };
  const grow = (): Outcome => harness.send(ApiKey.CREATE_PARTITIONS, request).response.results[0];
  accepted(createTiered(harness, 'a'));
  for (const byId of [false, true]) rejected(remove(byId), /is tiered/, ErrorCode.INVALID_REQUEST);
  rejected(grow(), /is tiered/, ErrorCode.INVALID_PARTITIONS);
  [alter(harness, TOPIC, 'a', DISABLE), grow(), remove(true)].forEach(accepted);
});

test('one request cannot both tier a topic and make it inherit compaction', () => {
  const set = (name: string, value: string) => [{ name, value, configOperation: ConfigOperationType.SET }];
  const changes = [
    { resourceType: TOPIC, resourceName: 't', configs: set('remote.storage.enable', 'true') },
    { resourceType: BROKER, resourceName: '', configs: set('log.cleanup.policy', 'compact') },
  ];
  for (const resources of [changes, changes.toReversed()]) {
    const harness = start();
    harness.createTopic('t', [[1]]);
    const { response } = harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false });
    accepted(response.responses[0]);
    rejected(response.responses[1], /does not support compacted topics/);
  }
});
