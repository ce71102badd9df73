import { describeFormats } from '../../../topic-data/codec/describe-format.ts';
import { describeTopic } from '../../../topic-data/scan/topic-reader.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { PAGE_RETRY_MS, sharedCluster } from './clients.ts';
import { TopicParams } from './model.ts';
import { FormatsQuery, TopicFormats } from './payload-model.ts';

export const FORMATS_ROUTE: Route = jsonRoute({
  tag: 'Records',
  id: 'describeTopicFormats',
  method: 'GET',
  path: '/topics/{topic}/formats',
  summary: "Describe the formats of a topic's keys and values",
  description:
    'Finds the subjects that TopicNameStrategy or TopicRecordNameStrategy gives the topic in any schema ' +
    'context, and returns a sample value to produce. It reads no records.',
  params: TopicParams,
  query: FormatsQuery,
  response: TopicFormats,
  worker: 'read',
  isBoundedByRecordSize: () => true,
  handle: async ({ caller, registry, params, query }) => {
    await describeTopic(sharedCluster(caller), params.topic, PAGE_RETRY_MS);
    return await describeFormats(registry, params.topic, query);
  },
});
