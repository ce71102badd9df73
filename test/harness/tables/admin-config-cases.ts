/** Comparison cases for topic, group and client metrics configs. */
import { DESCRIBE_CONFIGS } from '../../../src/client/apis.ts';
import {
  BROKER,
  LIST_CONFIG_RESOURCES,
  TOPIC,
  CLIENT_METRICS,
  GROUP,
  DELETE,
  APPEND,
  SUBTRACT,
  type AdminCase,
  alter,
  alterAll,
  replace,
  describe,
  throttledReplicas,
} from './admin-requests.ts';

/** Independent cases, which may run concurrently. */
export const CONFIG_CASES: Readonly<Record<string, AdminCase>> = {
  'ListConfigResources: known and unknown resource types': () => [
    [LIST_CONFIG_RESOURCES, 1, { resourceTypes: [BROKER] }],
    [LIST_CONFIG_RESOURCES, 1, { resourceTypes: [BROKER, BROKER] }],
    [LIST_CONFIG_RESOURCES, 1, { resourceTypes: [0] }],
    [LIST_CONFIG_RESOURCES, 1, { resourceTypes: [BROKER, 7] }],
  ],
  'IncrementalAlterConfigs: duplicate topic': ({ a, b }) => [
    alterAll(
      [TOPIC, a, [['retention.ms', '1']]],
      [TOPIC, a, [['flush.ms', '1']]],
      [TOPIC, b, [['flush.ms', '1']]],
    ),
    describe(TOPIC, a, ['retention.ms', 'flush.ms']),
  ],
  'IncrementalAlterConfigs: duplicate config': ({ a }) => [
    alter(TOPIC, a, ['retention.ms', '1'], ['retention.ms', '2']),
    describe(TOPIC, a, ['retention.ms']),
  ],
  'IncrementalAlterConfigs: a null value': ({ a }) => [
    alter(TOPIC, a, ['retention.ms', null]),
    alter(TOPIC, a, ['cleanup.policy', null, APPEND]),
  ],
  'IncrementalAlterConfigs: an unknown operation': ({ a }) => [alter(TOPIC, a, ['retention.ms', '1', 9])],
  'IncrementalAlterConfigs: unknown resource types': () => [
    alter(0, 'x', ['retention.ms', '1']),
    alter(77, 'x', ['retention.ms', '1']),
  ],
  'IncrementalAlterConfigs: invalid topic names': () => [
    alter(TOPIC, '', ['retention.ms', '1']),
    alter(TOPIC, 'a b', ['retention.ms', '1']),
    alter(TOPIC, 'no-such', ['retention.ms', '1']),
    alter(TOPIC, 'no-such', ['retention.ms', 'x']),
    alter(TOPIC, 'no-such'),
  ],
  'IncrementalAlterConfigs: invalid values': ({ a }) => [
    alter(TOPIC, a, ['retention.ms', 'x']),
    alter(TOPIC, a, ['no.such', '1']),
    alter(TOPIC, a, ['segment.bytes', '1']),
    alter(TOPIC, a, ['retention.ms', 'a', APPEND]),
    alter(TOPIC, a, ['no.such', 'a', APPEND]),
    alter(TOPIC, a, ['no.such', null, DELETE]),
    alter(TOPIC, a, ['min.insync.replicas', '0']),
    alter(TOPIC, a, ['cleanup.policy', 'delete', SUBTRACT]),
    alter(TOPIC, a, ['cleanup.policy', '']),
    describe(TOPIC, a, ['cleanup.policy']),
  ],
  'IncrementalAlterConfigs: duplicate list elements': ({ a }) => [
    alter(TOPIC, a, ['cleanup.policy', 'delete,delete']),
    alter(TOPIC, a, ['cleanup.policy', 'compact,delete,compact']),
    alter(TOPIC, a, ['cleanup.policy', 'delete,compact'], ['flush.ms', ' 7 ']),
    alter(TOPIC, a, ['cleanup.policy', 'delete,compact', APPEND]),
    describe(TOPIC, a, ['cleanup.policy', 'flush.ms']),
  ],
  'IncrementalAlterConfigs: APPEND past 32,767 characters': ({ a }) => [
    alter(TOPIC, a, ['follower.replication.throttled.replicas', throttledReplicas(32_760)]),
    alter(TOPIC, a, ['follower.replication.throttled.replicas', '99999:1', APPEND]),
    alter(TOPIC, a, ['leader.replication.throttled.replicas', throttledReplicas(32_767)]),
  ],
  'AlterConfigs: one topic twice': ({ a, b }) => [
    replace(
      [TOPIC, a, [['retention.ms', '1']]],
      [TOPIC, a, [['flush.ms', '1']]],
      [TOPIC, b, [['flush.ms', '1']]],
    ),
    describe(TOPIC, a, ['retention.ms', 'flush.ms']),
  ],
  'AlterConfigs: duplicate config, null value, invalid names': ({ a }) => [
    replace([
      TOPIC,
      a,
      [
        ['retention.ms', '1'],
        ['retention.ms', '2'],
      ],
    ]),
    replace([TOPIC, a, [['retention.ms', null]]]),
    replace([TOPIC, '', [['retention.ms', '1']]]),
    replace([TOPIC, 'a b', [['retention.ms', '1']]]),
    replace([TOPIC, 'no-such', [['retention.ms', '1']]]),
    replace([0, 'x', [['retention.ms', '1']]]),
    // Resource type 8 is BROKER_LOGGER.
    replace([8, '1', [['root', 'INFO']]]),
  ],
  'DescribeConfigs: a topic': ({ a }) => [
    alter(TOPIC, a, ['flush.ms', '5'], ['retention.bytes', '77']),
    describe(TOPIC, a),
  ],
  'DescribeConfigs: duplicate topic': ({ a }) => [
    [
      DESCRIBE_CONFIGS,
      4,
      {
        resources: [a, a].map((resourceName) => ({
          resourceType: TOPIC,
          resourceName,
          configurationKeys: ['flush.ms'],
        })),
        includeSynonyms: false,
        includeDocumentation: false,
      },
    ],
  ],
  'DescribeConfigs: unknown topics and keys, empty key list': ({ a }) => [
    describe(TOPIC, 'no-such'),
    describe(TOPIC, ''),
    describe(TOPIC, 'a b'),
    describe(TOPIC, a, ['no.such']),
    describe(TOPIC, a, []),
  ],
  'client metrics': ({ a }) => [
    describe(CLIENT_METRICS, a),
    describe(CLIENT_METRICS, ''),
    alter(CLIENT_METRICS, a, ['interval.ms', '1']),
    alter(CLIENT_METRICS, a, ['interval.ms', '3600001']),
    alter(CLIENT_METRICS, a, ['interval.ms', 'x']),
    alter(CLIENT_METRICS, a, ['match', 'a']),
    alter(CLIENT_METRICS, a, ['match', 'nobody=x']),
    alter(CLIENT_METRICS, a, ['match', 'client_id=[']),
    alter(CLIENT_METRICS, a, ['match', 'client_id=a=b']),
    alter(CLIENT_METRICS, a, ['match', 'client_id=a,client_id=b']),
    alter(CLIENT_METRICS, a, ['match', 'client_id=a.*,client_software_name=b']),
    alter(CLIENT_METRICS, a, ['metrics', 'x', APPEND], ['match', 'client_id=a.*', SUBTRACT]),
    alter(CLIENT_METRICS, a, ['metrics', ' org.apache , *']),
    alter(CLIENT_METRICS, a, ['interval.ms', '100']),
    alter(CLIENT_METRICS, a, ['no.such', '1']),
    alter(CLIENT_METRICS, '', ['interval.ms', '1000']),
    describe(CLIENT_METRICS, a),
    describe(CLIENT_METRICS, a, ['match']),
  ],
  'group configs': ({ a }) => [
    describe(GROUP, a),
    describe(GROUP, ''),
    alter(GROUP, a, ['consumer.session.timeout.ms', '1']),
    alter(GROUP, a, ['consumer.session.timeout.ms', 'x']),
    alter(GROUP, a, ['consumer.session.timeout.ms', '50000'], ['share.auto.offset.reset', 'earliest']),
    alter(GROUP, a, ['no.such', '1']),
    alter(GROUP, '', ['consumer.session.timeout.ms', '50000']),
    describe(GROUP, a),
  ],
};
