import { ErrorCode } from '../../../base/errors.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onTopic } from '../authorize.ts';
import { Empty } from '../common.ts';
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
import { RISK_ROUTE } from './risks.ts';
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
    body: NewTopic,
    response: CreatedTopic,
    async handle({ caller, body: { name, partitionCount = -1, replicationFactor = -1, configs = {} } }) {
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
    response: Empty,
    async handle({ caller, params: { topic } }) {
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
    body: PartitionCount,
    authorize: onTopic('ALTER'),
    response: Empty,
    async handle({ caller, params: { topic }, body: { partitionCount } }) {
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
    params: TopicParams,
    body: RecordDeletions,
    authorize: onTopic('DELETE'),
    response: PartitionResults,
    async handle({ caller, params: { topic }, body }) {
      const deletions = body.partitions.map(({ partition, beforeOffset }) => ({
        topic,
        partition,
        offset: parseInt64('beforeOffset', beforeOffset),
      }));
      // An unknown partition is a retriable error, which would be reported only after the timeout.
      const metadata = await caller.shared(createBestEffortAdmin).metadata([topic]);
      selectPartitions(
        requireTopic(metadata, topic),
        deletions.map(({ partition }) => partition),
      );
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
    body: ConfigChanges,
    authorize: onTopic('ALTER_CONFIGS'),
    response: Empty,
    async handle({ caller, params, body }) {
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
