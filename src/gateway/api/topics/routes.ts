import { ErrorCode } from '../../../base/errors.ts';
import { partitionKeyOf } from '../../../base/partition-key.ts';
import { checkDeletionOffset, END_OF_LOG } from '../../../client/admin/delete-records.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onTopic } from '../authorize.ts';
import { Empty, ForceQuery } from '../common.ts';
import {
  ConfigChanges,
  ConfigDefinitions,
  CreatedTopic,
  NewTopic,
  PartitionCount,
  PartitionResults,
  RecordDeletions,
  TopicConfigs,
  TopicDetail,
  TopicList,
  TopicListQuery,
  TopicParams,
} from './model.ts';
import { checkAnySucceeded, createBestEffortAdmin, parseInt64 } from './partial-results.ts';
import { waitForTopic } from '../propagation.ts';
import { REPLICA_ROUTES, toPartitionResults } from './replica-routes.ts';
import { requireSafe, RISK_ROUTE } from './risks.ts';
import { alterTopicConfigs, configDefinitions, describeTopicConfigs } from './topic-configs.ts';
import { describeTopic, listTopics, requireTopic, selectPartitions } from './topic-state.ts';

export const TOPIC_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listTopics',
    method: 'GET',
    path: '/topics',
    tag: 'Topics',
    summary: 'List the topics with their health and size',
    query: TopicListQuery,
    response: TopicList,
    handle: ({ caller, query }) => listTopics(caller.shared(createBestEffortAdmin), query.broker),
  }),
  jsonRoute({
    id: 'createTopic',
    method: 'POST',
    path: '/topics',
    tag: 'Topics',
    summary: 'Create a topic',
    query: ForceQuery,
    body: NewTopic,
    response: CreatedTopic,
    async handle(context) {
      const { caller, body } = context;
      const { name, partitionCount = -1, replicationFactor = -1, configs = {} } = body;
      await requireSafe(context, name, { action: 'create-topic', replicationFactor, set: configs });
      const results = await caller.admin.createTopics([
        { name, numPartitions: partitionCount, replicationFactor, configs },
      ]);
      checkAnySucceeded(results);
      await waitForTopic(caller, name, ({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      return { name, topicId: results[0]?.topicId ?? '' };
    },
  }),
  jsonRoute({
    id: 'describeTopic',
    method: 'GET',
    path: '/topics/{topic}',
    tag: 'Topics',
    summary: 'Describe the partitions, replicas and reassignments of a topic',
    params: TopicParams,
    response: TopicDetail,
    handle: ({ caller, params }) => describeTopic(caller.shared(createBestEffortAdmin), params.topic),
  }),
  jsonRoute({
    id: 'deleteTopic',
    method: 'DELETE',
    path: '/topics/{topic}',
    tag: 'Topics',
    summary: 'Delete a topic and its records',
    params: TopicParams,
    query: ForceQuery,
    response: Empty,
    async handle(context) {
      const {
        caller,
        params: { topic },
      } = context;
      await requireSafe(context, topic, { action: 'delete-topic' });
      checkAnySucceeded(await caller.admin.deleteTopics([topic]));
      await waitForTopic(caller, topic, ({ errorCode }) => errorCode !== ErrorCode.NONE);
      return {};
    },
  }),
  jsonRoute({
    id: 'addPartitions',
    method: 'POST',
    path: '/topics/{topic}/partitions',
    tag: 'Topics',
    summary: 'Increase the partition count',
    params: TopicParams,
    query: ForceQuery,
    body: PartitionCount,
    authorize: onTopic('ALTER'),
    response: Empty,
    async handle(context) {
      const {
        caller,
        params: { topic },
        body: { partitionCount },
      } = context;
      await requireSafe(context, topic, { action: 'add-partitions' });
      checkAnySucceeded(await caller.admin.createPartitions([topic], partitionCount));
      await waitForTopic(
        caller,
        topic,
        ({ errorCode, partitions }) =>
          errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED || partitions.length >= partitionCount,
      );
      return {};
    },
  }),
  jsonRoute({
    id: 'deleteRecords',
    method: 'POST',
    path: '/topics/{topic}/delete-records',
    tag: 'Topics',
    summary: 'Delete the records before an offset in each partition',
    description: 'Nothing is deleted if any offset is beyond the end of its partition.',
    params: TopicParams,
    query: ForceQuery,
    body: RecordDeletions,
    authorize: onTopic('DELETE'),
    response: PartitionResults,
    async handle(context) {
      const {
        caller,
        params: { topic },
        body,
      } = context;
      const deletions = body.partitions.map(({ partition, beforeOffset }) => ({
        topic,
        partition,
        offset: parseInt64('beforeOffset', beforeOffset, END_OF_LOG),
      }));
      // An unknown partition is a retriable error, which would be reported only after the timeout.
      const admin = caller.shared(createBestEffortAdmin);
      const metadata = await admin.metadata([topic]);
      selectPartitions(
        requireTopic(metadata, topic),
        deletions.map(({ partition }) => partition),
      );
      // The broker rejects the offset of a partition whose end is unknown here.
      const { offsets } = await admin.listOffsets(metadata, deletions, OffsetSpec.LATEST);
      for (const deletion of deletions)
        checkDeletionOffset(deletion, offsets.get(partitionKeyOf(deletion)) ?? Infinity);
      await requireSafe(context, topic, { action: 'delete-records' });
      return toPartitionResults(await caller.admin.deleteRecords(deletions));
    },
  }),
  jsonRoute({
    id: 'describeTopicConfigs',
    method: 'GET',
    path: '/topics/{topic}/configs',
    tag: 'Topics',
    summary: 'List the configs of a topic with their sources and defaults',
    params: TopicParams,
    response: TopicConfigs,
    handle: async ({ caller, params }) => ({ configs: await describeTopicConfigs(caller, params.topic) }),
  }),
  jsonRoute({
    id: 'alterTopicConfigs',
    method: 'PATCH',
    path: '/topics/{topic}/configs',
    tag: 'Topics',
    summary: 'Set and unset configs atomically',
    params: TopicParams,
    query: ForceQuery,
    body: ConfigChanges,
    authorize: onTopic('ALTER_CONFIGS'),
    response: Empty,
    async handle(context) {
      const { caller, params, body } = context;
      await requireSafe(context, params.topic, { action: 'alter-configs', ...body });
      await alterTopicConfigs(caller, params.topic, body);
      return {};
    },
  }),
  jsonRoute({
    id: 'listTopicConfigDefinitions',
    method: 'GET',
    path: '/topic-configs',
    tag: 'Topics',
    summary: 'List the names and descriptions of the standard topic configs',
    response: ConfigDefinitions,
    handle: () => Promise.resolve(configDefinitions()),
  }),
  RISK_ROUTE,
  ...REPLICA_ROUTES,
];
