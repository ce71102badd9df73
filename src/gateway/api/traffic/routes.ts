import {
  DEFAULT_TRAFFIC_WINDOW_MS,
  TrafficUnavailableError,
} from '../../../client/traffic/traffic-sample.ts';
import { summarizeTraffic } from '../../../client/traffic/traffic-summary.ts';
import { ApiError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { ClientTraffic, TopicActivityList, TrafficQuery } from './model.ts';
import { createTopicActivityTracker } from './topic-activity.ts';
import { createTrafficSampler } from './traffic-sampler.ts';

const tag = 'Traffic';

export const TRAFFIC_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'getClientTraffic',
    method: 'GET',
    path: '/traffic/clients',
    tag,
    summary: 'Show recent traffic by principal, client ID and topic',
    description:
      'Requires Describe on the cluster. Responds with 501 if no broker accounts traffic, as with Apache Kafka.',
    query: TrafficQuery,
    response: ClientTraffic,
    async handle({ caller, query }) {
      try {
        const sample = await caller
          .shared(createTrafficSampler)
          .sample(query.windowMs ?? DEFAULT_TRAFFIC_WINDOW_MS);
        return summarizeTraffic(sample, {
          ...query,
          includeReplication: query.includeReplication === 'true',
        });
      } catch (error) {
        throw error instanceof TrafficUnavailableError ? new ApiError(501, error.code, error.message) : error;
      }
    },
  }),
  jsonRoute({
    id: 'listTopicActivity',
    method: 'GET',
    path: '/traffic/topics',
    tag,
    summary: 'List the rates, growth and last write of all topics',
    description: 'Without a sample from the last minute, the request takes two samples a second apart.',
    response: TopicActivityList,
    handle: ({ caller }) => caller.shared(createTopicActivityTracker).list(),
  }),
];
