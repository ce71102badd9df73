/** The root resource, `/contexts`, `/restore` and `/v1/metadata`. */
import { VERSION } from '../../../base/version.ts';
import { contextName } from '../../../schema/subjects.ts';
import { deleteContext } from '../state/deletion.ts';
import { type Call, type RestRoute } from './call.ts';

/** Confluent's default, which its tools display as the registry's cluster ID. */
const REGISTRY_CLUSTER_ID = 'schema-registry';

export const SERVER_ROUTES: readonly RestRoute[] = [
  { method: 'GET', path: '/', handle: () => Promise.resolve({}) },
  { method: 'POST', path: '/', isReadOnly: true, handle: () => Promise.resolve({}) },
  { method: 'GET', path: '/contexts', handle: listContexts },
  { method: 'GET', path: '/contexts/:base/contexts', handle: listContexts },
  { method: 'DELETE', path: '/contexts/:context', handle: removeContext },
  { method: 'POST', path: '/restore', handle: restoreSchemas },
  { method: 'GET', path: '/v1/metadata/id', handle: getClusterIds },
  { method: 'GET', path: '/v1/metadata/store', handle: getStoreIds },
  {
    method: 'GET',
    path: '/v1/metadata/version',
    handle: () => Promise.resolve({ version: VERSION, commitId: '' }),
  },
];

async function listContexts(call: Call): Promise<string[]> {
  const state = await call.lookupState(() => true);
  return call.page(
    state.contexts().filter((context) => context.startsWith(call.query('contextPrefix') ?? '')),
  );
}

async function removeContext(call: Call): Promise<null> {
  await call.requireAdmin();
  return await call.write((state) => deleteContext(state, contextName(call.param('context') ?? '')));
}

async function restoreSchemas(call: Call): Promise<object> {
  await call.requireAdmin();
  return await call.restore();
}

async function getClusterIds(call: Call): Promise<object> {
  const { clusterId } = await call.caller.admin.describeCluster();
  const clusters = { 'kafka-cluster': clusterId, 'schema-registry-cluster': REGISTRY_CLUSTER_ID };
  return { scope: { path: [], clusters }, id: '' };
}

/** Not in Confluent's API. The topic's ID tells apart clusters that were formatted with the same ID. */
async function getStoreIds(call: Call): Promise<object> {
  const { clusterId } = await call.caller.admin.describeCluster();
  await call.lookupState(() => true);
  return { clusterId, topicId: call.reader.image.topicId };
}
