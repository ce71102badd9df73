/** Defines `kafka-consumer-groups`. */
import type { Command } from 'commander';
import { formatAddress } from '../../config/endpoints.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { deleteOffsets } from '../groups/delete-offsets.ts';
import { deleteGroups } from '../groups/delete.ts';
import { describeAll, type GroupWithOffsets } from '../groups/describe.ts';
import { type GroupSession, withGroupSession } from '../groups/group-session.ts';
import { parseGroupFilter } from '../groups/list.ts';
import { resetOffsets } from '../groups/reset-offsets.ts';
import type { ResetFlags } from '../groups/reset-target.ts';
import { type Cell, formatTable } from '../output/table.ts';
import { type ToolFlags, toolWithActions } from './tool.ts';

interface GroupsFlags extends ToolFlags, ResetFlags {
  readonly group?: readonly string[];
  readonly allGroups?: boolean;
  readonly topic?: readonly string[];
  readonly state?: string | true;
  readonly members?: boolean;
  readonly offsets?: boolean;
  readonly dryRun?: boolean;
  readonly execute?: boolean;
}

const GROUP = '--group <group>...';
const TOPIC = '--topic <topic[:partition,...]>...';
const STATE = '--state [states]';
const TIMEOUT = '--timeout <ms>';

export function consumerGroupsTool(): Command {
  return toolWithActions<GroupsFlags>({
    '--list': { optional: [STATE, '--all-groups', TIMEOUT], run: list },
    '--describe': {
      optional: [GROUP, '--all-groups', '--offsets', '--members', STATE, TIMEOUT],
      run: describe,
    },
    '--delete': {
      required: [GROUP],
      optional: [TIMEOUT],
      run: ({ group = [] }, connection) => deleteGroups(group, { ...connection, yes: true }),
    },
    '--delete-offsets': {
      required: [GROUP, TOPIC],
      optional: [TIMEOUT],
      run: (flags, connection) =>
        deleteOffsets(singleGroup(flags), { ...connection, topic: flags.topic ?? [], yes: true }),
    },
    '--reset-offsets': {
      required: [GROUP],
      optional: [
        TOPIC,
        '--all-topics',
        '--to-earliest',
        '--to-latest',
        '--to-current',
        '--to-offset <offset>',
        '--shift-by <count>',
        '--to-datetime <time>',
        '--by-duration <duration>',
        '--from-file <file>',
        '--export',
        '--dry-run',
        '--execute',
        TIMEOUT,
      ],
      run: reset,
    },
  });
}

function reset(flags: GroupsFlags, connection: ConnectionFlags): Promise<void> {
  if (flags.dryRun === true && flags.execute === true)
    throw new UsageError('--dry-run cannot be combined with --execute');
  // `odradek groups reset-offsets` has the same options.
  const options: ResetFlags = flags;
  const groupId = singleGroup(flags);
  return resetOffsets(groupId, {
    ...options,
    ...connection,
    // Kafka's script does both, and has no options for them.
    clamp: true,
    skipOtherGroups: true,
    isKafkaScript: true,
    formatPlan(planned) {
      const rows = planned.map(({ topic, partition, offset }) => [groupId, topic, partition, offset]);
      return ['', ...table('GROUP TOPIC PARTITION NEW-OFFSET', rows)];
    },
  });
}

function singleGroup({ group = [] }: GroupsFlags): string {
  if (group.length > 1) throw new UsageError('this action supports only one --group');
  return group[0] ?? '';
}

function list({ state }: GroupsFlags, connection: ConnectionFlags): Promise<void> {
  const { states } = parseGroupFilter(typeof state === 'string' ? { state } : {});
  return withGroupSession(connection, async (session) => {
    const groups = await listConsumerGroups(session, states);
    if (state === undefined) for (const { groupId } of groups) session.out(groupId);
    else {
      const rows = groups.map((group) => [group.groupId, group.state]);
      for (const line of table('GROUP STATE', rows)) session.out(line);
    }
  });
}

/** Omits share, streams and Connect groups. A group that has only committed offsets has no protocol type. */
async function listConsumerGroups({ groups }: GroupSession, states: readonly string[]) {
  const listed = await groups.listGroups({ states });
  return listed.filter(({ protocolType }) => protocolType === 'consumer' || protocolType === '');
}

function describe(flags: GroupsFlags, connection: ConnectionFlags): Promise<void> {
  if ((flags.group === undefined) === (flags.allGroups === undefined))
    throw new UsageError('--describe requires either --group or --all-groups');
  if (
    [flags.offsets, flags.members, flags.state].filter(Boolean).length > 1 ||
    typeof flags.state === 'string'
  )
    throw new UsageError('--describe takes at most one of --offsets, --members and --state, without a value');
  return withGroupSession(connection, async (session) => {
    const groupIds = flags.group ?? (await listConsumerGroups(session, [])).map(({ groupId }) => groupId);
    for (const described of await describeAll(session, groupIds)) {
      const { groupId, members } = described.group;
      if (members.length === 0)
        for (const line of ['', `Consumer group '${groupId}' has no active members.`]) session.note(line);
      const format = flags.members === true ? membersTable : offsetsTable;
      const lines = flags.state === true ? await stateTable(session, described) : format(described);
      for (const line of ['', ...lines]) session.out(line);
    }
  });
}

function offsetsTable({ group, lag: { partitions } }: GroupWithOffsets): string[] {
  const rows = partitions.map(({ topic, partition, committedOffset, logEndOffset, lag, member }) => {
    const { memberId = null, host = null, clientId = null } = member ?? {};
    return [group.groupId, topic, partition, committedOffset, logEndOffset, lag, memberId, host, clientId];
  });
  return table('GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID', rows);
}

function membersTable({ group: { groupId, members } }: GroupWithOffsets): string[] {
  const rows = members.map(({ memberId, host, clientId, assignment }) => [
    groupId,
    memberId,
    host,
    clientId,
    assignment.length,
  ]);
  return table('GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS', rows);
}

async function stateTable(session: GroupSession, { group }: GroupWithOffsets): Promise<string[]> {
  const { groupId, assignor, state, members } = group;
  const node = await session.groups.coordinator(groupId);
  const row = [
    groupId,
    node && formatAddress(node),
    node && `(${node.nodeId})`,
    assignor,
    state,
    members.length,
  ];
  return table('GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS', [row]);
}

function table(header: string, rows: readonly (readonly Cell[])[]): string[] {
  return formatTable(header.split(' '), rows);
}
