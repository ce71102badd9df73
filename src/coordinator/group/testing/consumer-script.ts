import { ErrorCode } from '../../../base/errors.ts';
import { finishSteps } from '../../../base/steps.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../../protocol/messages/consumer-group-heartbeat.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../../protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../../protocol/messages/consumer-protocol-subscription.ts';
import type { JoinGroupResponseData } from '../classic/classic-member.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { ConsumerHeartbeatResponseData } from '../consumer/requests/consumer-heartbeat.ts';
import { validateHeartbeat } from '../consumer/requests/heartbeat-validation.ts';
import { MemberState } from '../consumer/consumer-member.ts';
import { metadataOf, topicIdOf, topicNameOf } from './metadata-fixtures.ts';
import { type AppendMode, GroupHarness, TEST_CONFIG } from './group-harness.ts';
import type { ConsumerGroupConfig } from '../group-config.ts';

/** The `name=value` arguments of a command. */
type Arguments = ReadonlyMap<string, string>;
type TopicPartitionList = readonly { readonly topicId: string; readonly partitions: readonly number[] }[];

const ERROR_NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]));
const STATE_NAMES = new Map<number, string>(
  Object.entries(MemberState).map(([name, state]) => [state, name]),
);

/**
 * Runs transcript commands against a shard with consumer groups and returns the resulting records, responses
 * and group state changes. A member that uses the consumer protocol has the name of its client as its id.
 * `topics` replaces the cluster's topics.
 *
 *     topics t=4 u=2
 *     join A [topics=t,u] [regex=r] [instance=i] [rack=r] [assignor=range] [rebalance=60000] [v=1] [as=ID]
 *     heartbeat A [owns=t-0,t-1|nothing] [epoch=2] [topics=t] [regex=r] [instance=i]
 *     leave A [instance=i] [epoch=-2]
 *     commit A|- t-0=5 [epoch=1] [v=9] offsets [A] [epoch=1]             delete-offsets t-0
 *     describe                         list [states=..] [types=..]       delete
 *     advance MS                       append commit|write|fail|hold     committed      restart
 *
 * `commit` commits offsets, without a member id if the client is `-`. `append` sets the `AppendMode` for log
 * writes, and `committed` advances the high watermark to the log end offset.
 *
 * The following commands use the classic protocol. `cjoin` rejoins automatically after MEMBER_ID_REQUIRED.
 *
 *     cjoin A [topics=t] [owns=t-0] [instance=i] [session=10000] [protocols=range] [v=9] [new]
 *     csync A [gen=2] [A=t-0,t-1]      cheartbeat A [gen=2]              cleave A [instance=i]
 */
export class ConsumerScript {
  readonly harness: GroupHarness;
  #lines: string[] = [];
  readonly #classicMemberIds = new Map<string, string>();
  readonly #epochs = new Map<string, number>();
  readonly #instances = new Map<string, string>();
  #states = new Map<string, string>();
  #metadataVersion = 1;

  constructor(settings: Readonly<Record<string, number | boolean>>) {
    const consumer = { ...TEST_CONFIG.consumer, ...settings } as ConsumerGroupConfig;
    this.harness = new GroupHarness({ consumer });
    this.harness.metadata = metadataOf({});
    this.harness.onRecord = (record) => this.#lines.push(`  record ${describeRecord(record)}`);
  }

  /** Runs one command and returns its output lines. */
  run(command: string): string[] {
    this.#lines = [];
    const words = command.split(/\s+/);
    const verb = words[0] ?? '';
    const positional = words.slice(1).filter((word) => !word.includes('='));
    const args = new Map(
      words
        .filter((word) => word.includes('='))
        .map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)] as const),
    );
    this.#dispatch(verb, positional, args);
    // A downgrade completes on the next tick.
    if (verb.endsWith('leave') || verb === 'cjoin') this.harness.advance(1);
    this.#printStateChanges();
    return this.#lines.length === 0 ? ['  -'] : this.#lines.map((line) => this.#withNames(line));
  }

  #dispatch(verb: string, positional: readonly string[], args: Arguments): void {
    const { harness } = this;
    const [first = ''] = positional;
    if (verb === 'topics') this.#topics(args);
    else if (verb === 'join') this.#join(first, args);
    else if (verb === 'heartbeat') this.#heartbeat(first, args);
    else if (verb === 'leave') this.#leave(first, args);
    else if (verb === 'cjoin') this.#classicJoin(first, positional.includes('new'), args);
    else if (verb === 'csync') this.#classicSync(first, args);
    else if (verb === 'cheartbeat') this.#classicHeartbeat(first, args);
    else if (verb === 'cleave') this.#classicLeave(first, args);
    else if (verb === 'commit') this.#commit(first, args);
    else if (verb === 'offsets') this.#offsets(first, args);
    else if (verb === 'delete-offsets') this.#deleteOffsets(first);
    else if (verb === 'describe') this.#describe();
    else if (verb === 'list') this.#list(args);
    else if (verb === 'delete') this.#delete();
    else if (verb === 'advance') harness.advance(Number(first));
    else if (verb === 'append') {
      harness.appendMode = first as AppendMode;
      harness.settle();
    } else if (verb === 'committed') harness.commit();
    else if (verb === 'restart') {
      harness.restart();
      harness.settle();
    } else throw new Error(`Unknown command: ${verb}`);
  }

  #topics(args: Arguments): void {
    const before = this.harness.metadata;
    this.#metadataVersion++;
    this.harness.metadata = metadataOf(
      Object.fromEntries([...args].map(([name, count]) => [name, Number(count)])),
      this.#metadataVersion,
    );
    const isNew = [...args.keys()].some((name) => before.topics.byName(name) === undefined);
    this.harness.shard.coordinator.onTopicsChanged(isNew ? this.#metadataVersion : null);
  }

  #join(client: string, args: Arguments): void {
    const instance = args.get('instance');
    if (instance !== undefined) this.#instances.set(client, instance);
    this.#send(client, args, {
      memberEpoch: Number(args.get('epoch') ?? 0),
      rebalanceTimeoutMs: Number(args.get('rebalance') ?? 60_000),
      subscribedTopicNames:
        args.has('topics') || !args.has('regex') ? parseList(args.get('topics') ?? 't') : null,
      topicPartitions: [],
    });
  }

  #heartbeat(client: string, args: Arguments): void {
    const owns = args.get('owns');
    this.#send(client, args, {
      memberEpoch: Number(args.get('epoch') ?? this.#epochs.get(client) ?? 0),
      rebalanceTimeoutMs: Number(args.get('rebalance') ?? -1),
      subscribedTopicNames: args.has('topics') ? parseList(args.get('topics') ?? '') : null,
      topicPartitions: owns === undefined ? null : parsePartitions(owns),
    });
  }

  #leave(client: string, args: Arguments): void {
    this.#send(client, args, {
      memberEpoch: Number(args.get('epoch') ?? -1),
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      topicPartitions: null,
    });
  }

  #send(
    client: string,
    args: Arguments,
    fields: Pick<
      ConsumerGroupHeartbeatRequest,
      'memberEpoch' | 'rebalanceTimeoutMs' | 'subscribedTopicNames' | 'topicPartitions'
    >,
  ): void {
    const request = {
      ...fields,
      groupId: args.get('group') ?? 'g',
      memberId: args.get('as') ?? client,
      instanceId: args.get('instance') ?? this.#instances.get(client) ?? null,
      rackId: args.get('rack') ?? null,
      subscribedTopicRegex: args.get('regex') ?? null,
      serverAssignor: args.get('assignor') ?? null,
    } as ConsumerGroupHeartbeatRequest;
    const rejection = validateHeartbeat(
      request,
      Number(args.get('v') ?? 1),
      this.harness.config.consumer.assignors,
    );
    if (rejection !== null) {
      this.#lines.push(`  ${client} ${errorName(rejection.errorCode)} ${rejection.message}`);
      return;
    }
    const clientInfo = {
      clientId: client,
      clientHost: '10.0.0.1',
      // Clients are not authorized for topics whose names start with "secret".
      filterAuthorizedTopics: (topics: readonly string[]) =>
        topics.filter((topic) => !topic.startsWith('secret')),
    };
    this.harness.write(
      (shard) => shard.consumerHeartbeat(clientInfo, request),
      (errorCode, response) => this.#printHeartbeatResponse(client, errorCode, response),
    );
    // Let regex resolution run, since it happens between heartbeats.
    this.harness.advance(1);
  }

  #printHeartbeatResponse(
    client: string,
    errorCode: ErrorCode,
    response: ConsumerHeartbeatResponseData | null,
  ): void {
    if (response === null || errorCode !== ErrorCode.NONE) {
      this.#lines.push(`  ${client} ${errorName(errorCode)} ${response?.errorMessage ?? ''}`.trimEnd());
      return;
    }
    this.#epochs.set(client, response.memberEpoch);
    const id = response.memberId === client || response.memberId === null ? '' : ' with a generated id';
    const assignment =
      response.assignment === null || response.assignment === undefined
        ? ''
        : ` has [${formatPartitions(response.assignment.topicPartitions)}]`;
    this.#lines.push(`  ${client} epoch=${response.memberEpoch}${assignment}${id}`);
  }

  // Classic protocol.

  #classicJoin(client: string, isNew: boolean, args: Arguments): void {
    if (isNew) this.#classicMemberIds.delete(client);
    const instance = args.get('instance') ?? null;
    const topics = parseList(args.get('topics') ?? 't');
    const metadata = classicSubscription(topics, args.get('owns') ?? 'nothing');
    const request = {
      groupId: 'g',
      sessionTimeoutMs: Number(args.get('session') ?? 10_000),
      rebalanceTimeoutMs: Number(args.get('rebalance') ?? 20_000),
      memberId: this.#classicMemberIds.get(client) ?? '',
      groupInstanceId: instance,
      protocolType: args.get('type') ?? 'consumer',
      protocols: parseList(args.get('protocols') ?? 'range').map((name) => ({ name, metadata })),
      reason: null,
    };
    const apiVersion = Number(args.get('v') ?? 9);
    const clientInfo = { clientId: client, clientHost: '10.0.0.1', apiVersion };
    const respond = (response: JoinGroupResponseData): void => {
      if (response.memberId !== '') this.#classicMemberIds.set(client, response.memberId);
      if (response.errorCode === ErrorCode.MEMBER_ID_REQUIRED) return;
      if (response.errorCode === ErrorCode.NONE) this.#epochs.set(client, response.generationId ?? -1);
      const outcome =
        response.errorCode === ErrorCode.NONE
          ? `gen=${response.generationId} ${response.protocolName} leader=${response.leader}`.trimEnd()
          : errorName(response.errorCode);
      this.#lines.push(`  ${client} joined ${outcome}`);
    };
    this.harness.write(
      (shard) => shard.join(clientInfo, request, respond),
      (errorCode) => this.#printFailure(client, errorCode),
    );
    if (request.memberId === '' && instance === null && this.#classicMemberIds.has(client)) {
      const rejoinRequest = { ...request, memberId: this.#classicMemberIds.get(client) as string };
      this.harness.write(
        (shard) => shard.join(clientInfo, rejoinRequest, respond),
        (errorCode) => this.#printFailure(client, errorCode),
      );
    }
  }

  #classicSync(client: string, args: Arguments): void {
    const request = {
      groupId: 'g',
      generationId: Number(args.get('gen') ?? this.#epochs.get(client) ?? -1),
      memberId: this.#classicMemberIds.get(client) ?? client,
      groupInstanceId: args.get('instance') ?? null,
      protocolType: 'consumer',
      protocolName: args.get('protocol') ?? 'range',
      assignments: [...args]
        .filter(([name]) => this.#classicMemberIds.has(name))
        .map(([name, text]) => ({
          memberId: this.#classicMemberIds.get(name) as string,
          assignment: classicAssignment(text),
        })),
    };
    this.harness.write(
      (shard) =>
        shard.sync(request, ({ errorCode, assignment }) => {
          const outcome =
            errorCode === ErrorCode.NONE ? `has [${formatAssignment(assignment)}]` : errorName(errorCode);
          this.#lines.push(`  ${client} synced ${outcome}`);
        }),
      (errorCode) => this.#printFailure(client, errorCode),
    );
  }

  #classicHeartbeat(client: string, args: Arguments): void {
    const request = {
      groupId: 'g',
      generationId: Number(args.get('gen') ?? this.#epochs.get(client) ?? -1),
      memberId: this.#classicMemberIds.get(client) ?? client,
      groupInstanceId: args.get('instance') ?? null,
    };
    this.harness.write(
      (shard) => shard.heartbeat(request),
      (errorCode, response) =>
        this.#lines.push(`  ${client} heartbeat ${errorName(response?.errorCode ?? errorCode)}`),
    );
  }

  #classicLeave(client: string, args: Arguments): void {
    const groupInstanceId = args.get('instance') ?? null;
    const memberId = groupInstanceId === null ? (this.#classicMemberIds.get(client) ?? client) : '';
    this.harness.write(
      (shard) => shard.leave({ groupId: 'g', members: [{ memberId, groupInstanceId, reason: null }] }),
      (errorCode, response) =>
        this.#lines.push(`  ${client} left ${errorName(response?.members?.[0]?.errorCode ?? errorCode)}`),
    );
  }

  #printFailure(client: string, errorCode: ErrorCode): void {
    if (errorCode !== ErrorCode.NONE) this.#lines.push(`  ${client} failed ${errorName(errorCode)}`);
  }

  /** Replaces generated member ids with the names of their clients. */
  #withNames(line: string): string {
    let result = line;
    for (const [client, memberId] of this.#classicMemberIds) result = result.replaceAll(memberId, client);
    return result;
  }

  #commit(client: string, args: Arguments): void {
    const topics = [...args]
      .filter(([name]) => /-\d+$/.test(name))
      .map(([name, offset]) => {
        const [topic, partition] = parseTopicPartition(name);
        const committed = {
          committedOffset: Number(offset),
          committedLeaderEpoch: -1,
          committedMetadata: '',
        };
        return {
          name: topic,
          topicId: topicIdOf(topic),
          partitions: [{ partitionIndex: partition, ...committed }],
        };
      });
    const request = {
      groupId: 'g',
      generationIdOrMemberEpoch: Number(args.get('epoch') ?? this.#epochs.get(client) ?? -1),
      memberId: client === '-' ? '' : (this.#classicMemberIds.get(client) ?? client),
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics,
    };
    this.harness.write(
      (shard) => shard.commitOffsets(request, Number(args.get('v') ?? 9)),
      (errorCode, response) => {
        const codes = response?.topics.flatMap(({ partitions }) =>
          partitions.map((partitionResult) => errorName(partitionResult.errorCode)),
        );
        this.#lines.push(`  committed ${codes?.join(' ') ?? errorName(errorCode)}`);
      },
    );
  }

  #offsets(client: string, args: Arguments): void {
    const memberEpoch = Number(args.get('epoch') ?? (client === '' ? -1 : this.#epochs.get(client)));
    const request = { groupId: 'g', memberId: client === '' ? null : client, memberEpoch, topics: null };
    this.harness.shard.read(
      (shard) => shard.fetchCommittedOffsets(request),
      this.harness.now,
      (_, outcome) => {
        if (outcome === null || outcome.response === null) {
          this.#lines.push(`  offsets ${errorName(outcome?.errorCode)}`);
          return;
        }
        const offsets = (finishSteps(outcome.response).topics ?? []).flatMap(({ name, partitions }) =>
          (partitions ?? []).map(
            (partitionResult) =>
              `${name}-${partitionResult.partitionIndex}=${partitionResult.committedOffset}`,
          ),
        );
        this.#lines.push(`  offsets ${offsets.sort().join(' ')}`.trimEnd());
      },
    );
  }

  #deleteOffsets(name: string): void {
    const [topic, partition] = parseTopicPartition(name);
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition }] }];
    this.harness.write(
      (shard) => shard.deleteOffsets({ groupId: 'g', topics }),
      (errorCode, response) =>
        this.#lines.push(
          `  deleted offsets ${errorName(response?.topics[0]?.partitions[0]?.errorCode ?? errorCode)}`,
        ),
    );
  }

  #describe(): void {
    this.harness.shard.read(
      (shard) => shard.describeConsumer('g'),
      this.harness.now,
      (_, group) => {
        if (group === null) return;
        const { errorCode, errorMessage, groupState, groupEpoch, assignmentEpoch, assignorName } = group;
        if (errorCode !== ErrorCode.NONE) {
          this.#lines.push(`  ${errorName(errorCode)} ${errorMessage ?? ''}`);
          return;
        }
        this.#lines.push(`  ${groupState} epoch=${groupEpoch} target=${assignmentEpoch} by ${assignorName}`);
        for (const member of [...group.members].sort((a, b) => (a.memberId < b.memberId ? -1 : 1))) {
          const { memberId, memberEpoch, subscribedTopicNames: names, subscribedTopicRegex: regex } = member;
          const current = formatPartitions(member.assignment.topicPartitions);
          const target = formatPartitions(member.targetAssignment.topicPartitions);
          // Member type 0 is a classic member.
          const type = member.memberType === 0 ? ' classic' : '';
          this.#lines.push(
            `    ${memberId}${type} epoch=${memberEpoch} instance=${member.instanceId ?? '-'} rack=${member.rackId ?? '-'} topics=${names.join(',')} regex=${regex ?? '-'} has [${current}] target [${target}]`,
          );
        }
      },
    );
  }

  #list(args: Arguments): void {
    const filters = {
      statesFilter: parseList(args.get('states') ?? ''),
      typesFilter: parseList(args.get('types') ?? ''),
    };
    this.harness.shard.read(
      (shard) => finishSteps(shard.list(filters)),
      this.harness.now,
      (_, groups) => {
        for (const { groupId, protocolType, groupState, groupType } of groups ?? []) {
          this.#lines.push(`  ${groupId} ${groupType} ${groupState} protocolType=${protocolType}`);
        }
      },
    );
  }

  #delete(): void {
    this.harness.write(
      (shard) => shard.delete(['g']),
      (errorCode, progress) =>
        this.#lines.push(`  deleted ${errorName(progress?.results[0]?.errorCode ?? errorCode)}`),
    );
  }

  #printStateChanges(): void {
    const states = new Map<string, string>();
    this.harness.shard.coordinator.state.groups.view().forEach((group, groupId) => {
      states.set(groupId, `${group.type} ${group.stateName}`);
    });
    for (const [groupId, state] of states) {
      if (this.#states.get(groupId) !== state) this.#lines.push(`  ${groupId} is ${state}`);
    }
    for (const groupId of this.#states.keys())
      if (!states.has(groupId)) this.#lines.push(`  ${groupId} is deleted`);
    this.#states = states;
  }
}

/** The union of the key and value fields of all record types. */
type Fields = {
  readonly groupId: string;
  readonly group: string;
  readonly memberId: string;
  readonly regularExpression: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly epoch: number;
  readonly assignmentEpoch: number;
  readonly memberEpoch: number;
  readonly previousMemberEpoch: number;
  readonly state: number;
  readonly subscribedTopicNames: readonly string[];
  readonly subscribedTopicRegex: string | null;
  readonly instanceId: string | null;
  readonly serverAssignor: string | null;
  readonly classicMemberMetadata: object | null;
  readonly topics: readonly string[];
  readonly topicPartitions: TopicPartitionList;
  readonly assignedPartitions: TopicPartitionList;
  readonly partitionsPendingRevocation: TopicPartitionList;
  readonly generation: number;
  readonly members: readonly { readonly memberId: string; readonly assignment: Buffer }[];
};

/** Formats a record as one transcript line. */
export function describeRecord({ type, key, value }: CoordinatorRecord): string {
  const keyFields = key as Fields;
  const fields = value as Fields | null;
  const format = (text: (value: Fields) => string): string => (fields === null ? 'tombstone' : text(fields));
  switch (type.keySchema.name) {
    case 'ConsumerGroupMetadataKey':
      return `group ${keyFields.groupId} ${format(({ epoch }) => `epoch=${epoch}`)}`;
    case 'ConsumerGroupMemberMetadataKey':
      return `member ${keyFields.memberId} ${format((member) => {
        const regex = member.subscribedTopicRegex ? ` regex=${member.subscribedTopicRegex}` : '';
        const instance = member.instanceId === null ? '' : ` instance=${member.instanceId}`;
        const assignor = member.serverAssignor === null ? '' : ` assignor=${member.serverAssignor}`;
        const classic = member.classicMemberMetadata === null ? '' : ' classic';
        return `topics=${member.subscribedTopicNames.join(',')}${regex}${instance}${assignor}${classic}`;
      })}`;
    case 'ConsumerGroupTargetAssignmentMetadataKey':
      return `target ${format(({ assignmentEpoch }) => `epoch=${assignmentEpoch}`)}`;
    case 'ConsumerGroupTargetAssignmentMemberKey':
      return `target ${keyFields.memberId} ${format(({ topicPartitions }) => `[${formatPartitions(topicPartitions)}]`)}`;
    case 'ConsumerGroupCurrentMemberAssignmentKey':
      return `current ${keyFields.memberId} ${format((current) => {
        const revoking = formatPartitions(current.partitionsPendingRevocation);
        const pending = revoking === '' ? '' : ` revoking [${revoking}]`;
        return `${STATE_NAMES.get(current.state)} epoch=${current.memberEpoch} before=${current.previousMemberEpoch} has [${formatPartitions(current.assignedPartitions)}]${pending}`;
      })}`;
    case 'ConsumerGroupRegularExpressionKey':
      return `regex ${keyFields.regularExpression} ${format(({ topics }) => `[${topics.join(' ')}]`)}`;
    case 'ConsumerGroupPartitionMetadataKey':
      return 'partition metadata tombstone';
    case 'OffsetCommitKey':
      return `offset ${keyFields.group} ${keyFields.topic}-${keyFields.partition} ${format(({ offset }) => String(offset))}`;
    case 'GroupMetadataKey':
      return `classic ${keyFields.group} ${format((group) => `gen=${group.generation} [${(group.members ?? []).map(({ memberId, assignment }) => `${memberId}: ${formatAssignment(assignment)}`).join(', ')}]`)}`;
    default:
      return `${type.keySchema.name} ${keyFields.group} ${fields === null ? 'tombstone' : ''}`.trimEnd();
  }
}

function formatPartitions(topics: TopicPartitionList): string {
  return topics
    .flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => `${topicNameOf(topicId)}-${partition}`),
    )
    .sort()
    .join(' ');
}

/** An embedded subscription or assignment starts with this version in 2 bytes, followed by the message. */
const EMBEDDED_PROTOCOL_VERSION = 1;

function classicSubscription(topics: readonly string[], owns: string): Buffer {
  const ownedPartitions = parsePartitions(owns).map(({ topicId, partitions }) => ({
    topic: topicNameOf(topicId),
    partitions,
  }));
  const bytes = codecOf(ConsumerProtocolSubscription, EMBEDDED_PROTOCOL_VERSION).encode(
    { topics, userData: null, ownedPartitions, generationId: -1, rackId: null },
    2,
  );
  bytes.writeInt16BE(EMBEDDED_PROTOCOL_VERSION, 0);
  return bytes;
}

function classicAssignment(text: string): Buffer {
  const assignedPartitions = parsePartitions(text).map(({ topicId, partitions }) => ({
    topic: topicNameOf(topicId),
    partitions,
  }));
  const bytes = codecOf(ConsumerProtocolAssignment, EMBEDDED_PROTOCOL_VERSION).encode(
    { assignedPartitions, userData: null },
    2,
  );
  bytes.writeInt16BE(EMBEDDED_PROTOCOL_VERSION, 0);
  return bytes;
}

function formatAssignment(assignment: Buffer): string {
  if (assignment.length === 0) return '';
  const decoded = codecOf(ConsumerProtocolAssignment, EMBEDDED_PROTOCOL_VERSION).decode(assignment, 2);
  return formatPartitions(
    decoded.assignedPartitions.map(({ topic, partitions }) => ({ topicId: topicIdOf(topic), partitions })),
  );
}

function parsePartitions(text: string): { topicId: string; partitions: number[] }[] {
  if (text === 'nothing') return [];
  const topics = new Map<string, number[]>();
  for (const name of text.split(',')) {
    const [topic, partition] = parseTopicPartition(name);
    topics.set(topic, [...(topics.get(topic) ?? []), partition]);
  }
  return [...topics].map(([topic, partitions]) => ({ topicId: topicIdOf(topic), partitions }));
}

function parseList(text: string): string[] {
  return text === '' ? [] : text.split(',');
}

function parseTopicPartition(name: string): readonly [topic: string, partition: number] {
  const separator = name.lastIndexOf('-');
  return [name.slice(0, separator), Number(name.slice(separator + 1))];
}

function errorName(errorCode: number | undefined): string {
  return ERROR_NAMES.get(errorCode ?? 0) ?? String(errorCode);
}
