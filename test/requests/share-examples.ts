/** The example requests of the share group APIs. */
import type { ClusterFixture } from './cluster-fixture.ts';
import type { Values } from './schema-values.ts';

const ACCEPT = 1;

export const SHARE_GROUPS: Readonly<Record<string, (fixture: ClusterFixture) => Promise<Values>>> = {
  ShareGroupHeartbeat: member,
  ShareGroupDescribe: queue,
  ShareFetch: newSession,
  async ShareAcknowledge(fixture) {
    const values = await newSession(fixture);
    await fixture.send('ShareFetch', values);
    const acknowledgementBatches = [{ firstOffset: 0, lastOffset: 1, acknowledgeTypes: [ACCEPT] }];
    return { ...values, shareSessionEpoch: 1, acknowledgementBatches };
  },
  AlterShareGroupOffsets: member,
  DescribeShareGroupOffsets: async (fixture) => ({ ...(await queue(fixture)), partitions: 0 }),
  DeleteShareGroupOffsets: queue,
  InitializeShareGroupState: member,
  ReadShareGroupState: queue,
  ReadShareGroupStateSummary: queue,
  WriteShareGroupState: async (fixture) => ({ ...(await queue(fixture)), stateEpoch: 100, startOffset: 1 }),
  DeleteShareGroupState: queue,
};

async function member(fixture: ClusterFixture): Promise<Values> {
  const groupId = fixture.newName('group');
  return { ...(await fixture.topic()), '#groupId': groupId, groupId, memberId: 'member' };
}

/** Creates a topic and an empty share group that starts at its first record. */
async function queue(fixture: ClusterFixture): Promise<Values> {
  const values = await member(fixture);
  await fixture.send('AlterShareGroupOffsets', values);
  return values;
}

async function newSession(fixture: ClusterFixture): Promise<Values> {
  const limits = { maxRecords: 10, batchSize: 10, maxWaitMs: 500 };
  return { ...(await queue(fixture)), ...limits, acknowledgementBatches: [], forgottenTopicsData: [] };
}
