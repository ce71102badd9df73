/** Each part of the overview is its own route, so a missing ACL or a dead broker affects only that part. */
import { z } from 'zod';
import { jsonRoute, type Route } from '../../http/route.ts';
import { createClusterView } from './cluster-view.ts';
import {
  checkClusterHealth,
  listBrokerConfigs,
  listLogDirs,
  summarizeCluster,
  summarizeQuorum,
} from './describe-cluster.ts';
import { BrokerConfigList, ClusterHealth, ClusterSummary, LogDirList, Quorum, Throughput } from './model.ts';
import { createThroughputSampler } from './throughput.ts';

const tag = 'Cluster';

export const CLUSTER_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'describeCluster',
    method: 'GET',
    path: '/cluster',
    tag,
    summary: 'Describe the brokers and count topics and partitions',
    response: ClusterSummary,
    handle: ({ caller }) => summarizeCluster(caller.shared(createClusterView)),
  }),
  jsonRoute({
    id: 'checkClusterHealth',
    method: 'GET',
    path: '/cluster/health',
    tag,
    summary: 'Check the health of the quorum, brokers, disks and partitions',
    response: ClusterHealth,
    handle: ({ caller }) => checkClusterHealth(caller.shared(createClusterView)),
  }),
  jsonRoute({
    id: 'listLogDirs',
    method: 'GET',
    path: '/cluster/log-dirs',
    tag,
    summary: 'List the log directories of all brokers',
    response: LogDirList,
    handle: ({ caller }) => listLogDirs(caller.shared(createClusterView)),
  }),
  jsonRoute({
    id: 'describeQuorum',
    method: 'GET',
    path: '/cluster/quorum',
    tag,
    summary: 'Describe the KRaft quorum and the lag of its voters and observers',
    response: Quorum,
    handle: ({ caller }) => summarizeQuorum(caller.shared(createClusterView)),
  }),
  jsonRoute({
    id: 'getThroughput',
    method: 'GET',
    path: '/cluster/throughput',
    tag,
    summary: 'Sample the write rates of all non-internal topics',
    description:
      'Returns the samples of the last 15 minutes. Requests drive the sampling, and a rate needs two of them.',
    response: Throughput,
    handle: async ({ caller }) => ({ samples: await caller.shared(createThroughputSampler).samples() }),
  }),
  jsonRoute({
    id: 'listBrokerConfigs',
    method: 'GET',
    path: '/cluster/brokers/{nodeId}/configs',
    tag,
    summary: "List a broker's configs",
    params: z.object({ nodeId: z.string().regex(/^\d{1,10}$/, 'expected a node ID') }),
    response: BrokerConfigList,
    handle: async ({ caller, params }) => ({
      configs: await listBrokerConfigs(caller.shared(createClusterView), Number(params.nodeId)),
    }),
  }),
];
