import { ErrorCode } from '../../base/errors.ts';
import { finishSteps } from '../../base/steps.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../protocol/messages/consumer-group-heartbeat.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../protocol/messages/consumer-protocol-subscription.ts';
import type { JoinAnswer } from './classic/classic-member.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import type { ConsumerHeartbeatAnswer } from './consumer/consumer-heartbeat.ts';
import { checkHeartbeat } from './consumer/heartbeat-check.ts';
import { MemberState } from './consumer/consumer-member.ts';
import { metadataOf, topicIdOf, topicNameOf } from './consumer-metadata.test.ts';
import { type AppendMode, GroupBench, TEST_CONFIG } from './group-harness.test.ts';
import type { ConsumerGroupConfig } from './group-config.ts';

/** The `name=value` arguments of a command. */
type Arguments = ReadonlyMap<string, string>;
type Held = readonly { readonly topicId: string; readonly partitions: readonly number[] }[];

const NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]));
const STATES = new Map<number, string>(Object.entries(MemberState).map(([name, state]) => [state, name]));

/**
 * Runs transcript commands against a shard with consumer groups and returns the resulting records, responses
 * and group state changes. A member's id is the name of its client. `topics` replaces the cluster's topics.
 *
 *     topics t=4 u=2
 *     join A [topics=t,u] [regex=r] [instance=i] [rack=r] [assignor=range] [rebalance=60000] [v=1] [as=ID]
 *     heartbeat A [owns=t-0,t-1|nothing] [epoch=2] [topics=t] [regex=r] [instance=i]
 *     leave A [instance=i] [epoch=-2]
 *     commit A t-0=5 [epoch=1] [v=9]   offsets [A] [epoch=1]             delete-offsets t-0
 *     describe                         list [states=..] [types=..]       delete
 *     advance MS                       append commit|write|fail|hold     committed      restart
 *
 * The following commands use the classic protocol. `cjoin` rejoins automatically after MEMBER_ID_REQUIRED.
 *
 *     cjoin A [topics=t] [owns=t-0] [instance=i] [session=10000] [protocols=range] [v=9] [new]
 *     csync A [gen=2] [A=t-0,t-1]      cheartbeat A [gen=2]              cleave A [instance=i]
 */
export class ConsumerScript {
  readonly bench: GroupBench;
  #lines: string[] = [];
  readonly #ids = new Map<string, string>();
  readonly #epochs = new Map<string, number>();
  readonly #instances = new Map<string, string>();
  #states = new Map<string, string>();
  #version = 1;

  constructor(settings: Readonly<Record<string, number | boolean>>) {
    const consumer = { ...TEST_CONFIG.consumer, ...settings } as ConsumerGroupConfig;
    this.bench = new GroupBench({ consumer });
    this.bench.metadata = metadataOf({});
    this.bench.onRecord = (record) => this.#lines.push(`  record ${describeRecord(record)}`);
  }

  /** Runs one command and returns its output lines. */
  run(command: string): string[] {
    this.#lines = [];
    const words = command.split(/\s+/);
    const verb = words[0] ?? '';
    const plain = words.slice(1).filter((word) => !word.includes('='));
    const named = new Map(
      words
        .filter((word) => word.includes('='))
        .map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)] as const),
    );
    this.#do(verb, plain, named);
    // A downgrade completes on the next tick.
    if (verb.endsWith('leave') || verb === 'cjoin') this.bench.advance(1);
    this.#tellStates();
    return this.#lines.length === 0 ? ['  -'] : this.#lines.map((line) => this.#withNames(line));
  }

  #do(verb: string, plain: readonly string[], named: Arguments): void {
    const { bench } = this;
    const [first = ''] = plain;
    if (verb === 'topics') this.#topics(named);
    else if (verb === 'join') this.#join(first, named);
    else if (verb === 'heartbeat') this.#beat(first, named);
    else if (verb === 'leave') this.#leave(first, named);
    else if (verb === 'cjoin') this.#classicJoin(first, plain.includes('new'), named);
    else if (verb === 'csync') this.#classicSync(first, named);
    else if (verb === 'cheartbeat') this.#classicBeat(first, named);
    else if (verb === 'cleave') this.#classicLeave(first, named);
    else if (verb === 'commit') this.#commit(first, named);
    else if (verb === 'offsets') this.#offsets(first, named);
    else if (verb === 'delete-offsets') this.#forget(first);
    else if (verb === 'describe') this.#describe();
    else if (verb === 'list') this.#list(named);
    else if (verb === 'delete') this.#delete();
    else if (verb === 'advance') bench.advance(Number(first));
    else if (verb === 'append') {
      bench.appendMode = first as AppendMode;
      bench.settle();
    } else if (verb === 'committed') bench.commit();
    else if (verb === 'restart') {
      bench.restart();
      bench.settle();
    } else throw new Error(`Unknown command: ${verb}`);
  }

  #topics(named: Arguments): void {
    const before = this.bench.metadata;
    this.#version++;
    this.bench.metadata = metadataOf(
      Object.fromEntries([...named].map(([name, count]) => [name, Number(count)])),
      this.#version,
    );
    const isNew = [...named.keys()].some((name) => before.topics.byName(name) === undefined);
    this.bench.shard.coordinator.topicsChanged(isNew ? this.#version : null);
  }

  #join(client: string, named: Arguments): void {
    const instance = named.get('instance');
    if (instance !== undefined) this.#instances.set(client, instance);
    this.#send(client, named, {
      memberEpoch: Number(named.get('epoch') ?? 0),
      rebalanceTimeoutMs: Number(named.get('rebalance') ?? 60_000),
      subscribedTopicNames:
        named.has('topics') || !named.has('regex') ? list(named.get('topics') ?? 't') : null,
      topicPartitions: [],
    });
  }

  #beat(client: string, named: Arguments): void {
    const owns = named.get('owns');
    this.#send(client, named, {
      memberEpoch: Number(named.get('epoch') ?? this.#epochs.get(client) ?? 0),
      rebalanceTimeoutMs: Number(named.get('rebalance') ?? -1),
      subscribedTopicNames: named.has('topics') ? list(named.get('topics') ?? '') : null,
      topicPartitions: owns === undefined ? null : held(owns),
    });
  }

  #leave(client: string, named: Arguments): void {
    this.#send(client, named, {
      memberEpoch: Number(named.get('epoch') ?? -1),
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      topicPartitions: null,
    });
  }

  #send(
    client: string,
    named: Arguments,
    said: Pick<
      ConsumerGroupHeartbeatRequest,
      'memberEpoch' | 'rebalanceTimeoutMs' | 'subscribedTopicNames' | 'topicPartitions'
    >,
  ): void {
    const request = {
      ...said,
      groupId: named.get('group') ?? 'g',
      memberId: named.get('as') ?? client,
      instanceId: named.get('instance') ?? this.#instances.get(client) ?? null,
      rackId: named.get('rack') ?? null,
      subscribedTopicRegex: named.get('regex') ?? null,
      serverAssignor: named.get('assignor') ?? null,
    } as ConsumerGroupHeartbeatRequest;
    const refusal = checkHeartbeat(
      request,
      Number(named.get('v') ?? 1),
      this.bench.config.consumer.assignors,
    );
    if (refusal !== null) {
      this.#lines.push(`  ${client} ${errorName(refusal.errorCode)} ${refusal.message}`);
      return;
    }
    const caller = {
      clientId: client,
      clientHost: '10.0.0.1',
      mayDescribe: (topics: readonly string[]) => topics.filter((topic) => !topic.startsWith('secret')),
    };
    this.bench.write(
      (shard) => shard.consumerHeartbeat(caller, request),
      (errorCode, answer) => this.#tell(client, errorCode, answer),
    );
    // Let regex resolution run, since it happens between heartbeats.
    this.bench.advance(1);
  }

  #tell(client: string, errorCode: ErrorCode, answer: ConsumerHeartbeatAnswer | null): void {
    if (answer === null || errorCode !== ErrorCode.NONE) {
      this.#lines.push(`  ${client} ${errorName(errorCode)} ${answer?.errorMessage ?? ''}`.trimEnd());
      return;
    }
    this.#epochs.set(client, answer.memberEpoch);
    const id = answer.memberId === client || answer.memberId === null ? '' : ' with a generated id';
    const assignment =
      answer.assignment === null || answer.assignment === undefined
        ? ''
        : ` has [${tellPartitions(answer.assignment.topicPartitions)}]`;
    this.#lines.push(`  ${client} epoch=${answer.memberEpoch}${assignment}${id}`);
  }

  // Classic protocol.

  #classicJoin(client: string, isNew: boolean, named: Arguments): void {
    if (isNew) this.#ids.delete(client);
    const instance = named.get('instance') ?? null;
    const topics = list(named.get('topics') ?? 't');
    const metadata = classicSubscription(topics, named.get('owns') ?? 'nothing');
    const request = {
      groupId: 'g',
      sessionTimeoutMs: Number(named.get('session') ?? 10_000),
      rebalanceTimeoutMs: Number(named.get('rebalance') ?? 20_000),
      memberId: this.#ids.get(client) ?? '',
      groupInstanceId: instance,
      protocolType: named.get('type') ?? 'consumer',
      protocols: list(named.get('protocols') ?? 'range').map((name) => ({ name, metadata })),
      reason: null,
    };
    const apiVersion = Number(named.get('v') ?? 9);
    const caller = { clientId: client, clientHost: '10.0.0.1', apiVersion };
    const answer = (joined: JoinAnswer): void => {
      if (joined.memberId !== '') this.#ids.set(client, joined.memberId);
      if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) return;
      if (joined.errorCode === ErrorCode.NONE) this.#epochs.set(client, joined.generationId ?? -1);
      const told =
        joined.errorCode === ErrorCode.NONE
          ? `gen=${joined.generationId} ${joined.protocolName} leader=${joined.leader}`.trimEnd()
          : errorName(joined.errorCode);
      this.#lines.push(`  ${client} joined ${told}`);
    };
    this.bench.write(
      (shard) => shard.join(caller, request, answer),
      (errorCode) => this.#fail(client, errorCode),
    );
    if (request.memberId === '' && instance === null && this.#ids.has(client)) {
      const again = { ...request, memberId: this.#ids.get(client) as string };
      this.bench.write(
        (shard) => shard.join(caller, again, answer),
        (errorCode) => this.#fail(client, errorCode),
      );
    }
  }

  #classicSync(client: string, named: Arguments): void {
    const request = {
      groupId: 'g',
      generationId: Number(named.get('gen') ?? this.#epochs.get(client) ?? -1),
      memberId: this.#ids.get(client) ?? client,
      groupInstanceId: named.get('instance') ?? null,
      protocolType: 'consumer',
      protocolName: named.get('protocol') ?? 'range',
      assignments: [...named]
        .filter(([name]) => this.#ids.has(name))
        .map(([name, text]) => ({
          memberId: this.#ids.get(name) as string,
          assignment: classicAssignment(text),
        })),
    };
    this.bench.write(
      (shard) =>
        shard.sync(request, ({ errorCode, assignment }) => {
          const has =
            errorCode === ErrorCode.NONE ? `has [${tellAssignment(assignment)}]` : errorName(errorCode);
          this.#lines.push(`  ${client} synced ${has}`);
        }),
      (errorCode) => this.#fail(client, errorCode),
    );
  }

  #classicBeat(client: string, named: Arguments): void {
    const request = {
      groupId: 'g',
      generationId: Number(named.get('gen') ?? this.#epochs.get(client) ?? -1),
      memberId: this.#ids.get(client) ?? client,
      groupInstanceId: named.get('instance') ?? null,
    };
    this.bench.write(
      (shard) => shard.heartbeat(request),
      (errorCode, response) =>
        this.#lines.push(`  ${client} heartbeat ${errorName(response?.errorCode ?? errorCode)}`),
    );
  }

  #classicLeave(client: string, named: Arguments): void {
    const groupInstanceId = named.get('instance') ?? null;
    const memberId = groupInstanceId === null ? (this.#ids.get(client) ?? client) : '';
    this.bench.write(
      (shard) => shard.leave({ groupId: 'g', members: [{ memberId, groupInstanceId, reason: null }] }),
      (errorCode, response) =>
        this.#lines.push(`  ${client} left ${errorName(response?.members?.[0]?.errorCode ?? errorCode)}`),
    );
  }

  #fail(client: string, errorCode: ErrorCode): void {
    if (errorCode !== ErrorCode.NONE) this.#lines.push(`  ${client} failed ${errorName(errorCode)}`);
  }

  /** Replaces generated member ids with the names of their clients. */
  #withNames(line: string): string {
    let told = line;
    for (const [client, memberId] of this.#ids) told = told.replaceAll(memberId, client);
    return told;
  }

  #commit(client: string, named: Arguments): void {
    const topics = [...named]
      .filter(([name]) => /-\d+$/.test(name))
      .map(([name, offset]) => {
        const [topic, partition] = split(name);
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
      generationIdOrMemberEpoch: Number(named.get('epoch') ?? this.#epochs.get(client) ?? -1),
      memberId: client === '-' ? '' : (this.#ids.get(client) ?? client),
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics,
    };
    this.bench.write(
      (shard) => shard.commitOffsets(request, Number(named.get('v') ?? 9)),
      (errorCode, response) => {
        const codes = response?.topics.flatMap(({ partitions }) =>
          partitions.map((each) => errorName(each.errorCode)),
        );
        this.#lines.push(`  committed ${codes?.join(' ') ?? errorName(errorCode)}`);
      },
    );
  }

  #offsets(client: string, named: Arguments): void {
    const memberEpoch = Number(named.get('epoch') ?? (client === '' ? -1 : this.#epochs.get(client)));
    const request = { groupId: 'g', memberId: client === '' ? null : client, memberEpoch, topics: null };
    this.bench.shard.read(
      (shard) => shard.fetchCommittedOffsets(request),
      this.bench.now,
      (_, outcome) => {
        if (outcome === null || outcome.answer === null) {
          this.#lines.push(`  offsets ${errorName(outcome?.errorCode)}`);
          return;
        }
        const offsets = (finishSteps(outcome.answer).topics ?? []).flatMap(({ name, partitions }) =>
          (partitions ?? []).map((each) => `${name}-${each.partitionIndex}=${each.committedOffset}`),
        );
        this.#lines.push(`  offsets ${offsets.sort().join(' ')}`.trimEnd());
      },
    );
  }

  #forget(name: string): void {
    const [topic, partition] = split(name);
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition }] }];
    this.bench.write(
      (shard) => shard.deleteOffsets({ groupId: 'g', topics }),
      (errorCode, response) =>
        this.#lines.push(
          `  deleted offsets ${errorName(response?.topics[0]?.partitions[0]?.errorCode ?? errorCode)}`,
        ),
    );
  }

  #describe(): void {
    this.bench.shard.read(
      (shard) => shard.describeConsumer('g'),
      this.bench.now,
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
          const has = tellPartitions(member.assignment.topicPartitions);
          const target = tellPartitions(member.targetAssignment.topicPartitions);
          const type = member.memberType === 0 ? ' classic' : '';
          this.#lines.push(
            `    ${memberId}${type} epoch=${memberEpoch} instance=${member.instanceId ?? '-'} rack=${member.rackId ?? '-'} topics=${names.join(',')} regex=${regex ?? '-'} has [${has}] target [${target}]`,
          );
        }
      },
    );
  }

  #list(named: Arguments): void {
    const filters = {
      statesFilter: list(named.get('states') ?? ''),
      typesFilter: list(named.get('types') ?? ''),
    };
    this.bench.shard.read(
      (shard) => finishSteps(shard.list(filters)),
      this.bench.now,
      (_, groups) => {
        for (const { groupId, protocolType, groupState, groupType } of groups ?? []) {
          this.#lines.push(`  ${groupId} ${groupType} ${groupState} protocolType=${protocolType}`);
        }
      },
    );
  }

  #delete(): void {
    this.bench.write(
      (shard) => shard.delete(['g']),
      (errorCode, progress) =>
        this.#lines.push(`  deleted ${errorName(progress?.results[0]?.errorCode ?? errorCode)}`),
    );
  }

  #tellStates(): void {
    const states = new Map<string, string>();
    this.bench.shard.coordinator.state.groups.view().forEach((group, groupId) => {
      states.set(groupId, `${group.type} ${group.stateText}`);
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
  readonly topicPartitions: Held;
  readonly assignedPartitions: Held;
  readonly partitionsPendingRevocation: Held;
  readonly generation: number;
  readonly members: readonly { readonly memberId: string; readonly assignment: Buffer }[];
};

/** Formats a record as one transcript line. */
export function describeRecord({ type, key, value }: CoordinatorRecord): string {
  const names = key as Fields;
  const fields = value as Fields | null;
  const told = (text: (value: Fields) => string): string => (fields === null ? 'tombstone' : text(fields));
  switch (type.keySchema.name) {
    case 'ConsumerGroupMetadataKey':
      return `group ${names.groupId} ${told(({ epoch }) => `epoch=${epoch}`)}`;
    case 'ConsumerGroupMemberMetadataKey':
      return `member ${names.memberId} ${told((member) => {
        const regex = member.subscribedTopicRegex ? ` regex=${member.subscribedTopicRegex}` : '';
        const instance = member.instanceId === null ? '' : ` instance=${member.instanceId}`;
        const assignor = member.serverAssignor === null ? '' : ` assignor=${member.serverAssignor}`;
        const classic = member.classicMemberMetadata === null ? '' : ' classic';
        return `topics=${member.subscribedTopicNames.join(',')}${regex}${instance}${assignor}${classic}`;
      })}`;
    case 'ConsumerGroupTargetAssignmentMetadataKey':
      return `target ${told(({ assignmentEpoch }) => `epoch=${assignmentEpoch}`)}`;
    case 'ConsumerGroupTargetAssignmentMemberKey':
      return `target ${names.memberId} ${told(({ topicPartitions }) => `[${tellPartitions(topicPartitions)}]`)}`;
    case 'ConsumerGroupCurrentMemberAssignmentKey':
      return `current ${names.memberId} ${told((now) => {
        const revoking = tellPartitions(now.partitionsPendingRevocation);
        const pending = revoking === '' ? '' : ` revoking [${revoking}]`;
        return `${STATES.get(now.state)} epoch=${now.memberEpoch} before=${now.previousMemberEpoch} has [${tellPartitions(now.assignedPartitions)}]${pending}`;
      })}`;
    case 'ConsumerGroupRegularExpressionKey':
      return `regex ${names.regularExpression} ${told(({ topics }) => `[${topics.join(' ')}]`)}`;
    case 'ConsumerGroupPartitionMetadataKey':
      return 'partition metadata tombstone';
    case 'OffsetCommitKey':
      return `offset ${names.group} ${names.topic}-${names.partition} ${told(({ offset }) => String(offset))}`;
    case 'GroupMetadataKey':
      return `classic ${names.group} ${told((group) => `gen=${group.generation} [${(group.members ?? []).map(({ memberId, assignment }) => `${memberId}: ${tellAssignment(assignment)}`).join(', ')}]`)}`;
    default:
      return `${type.keySchema.name} ${names.group} ${fields === null ? 'tombstone' : ''}`.trimEnd();
  }
}

function tellPartitions(held: Held): string {
  return held
    .flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => `${topicNameOf(topicId)}-${partition}`),
    )
    .sort()
    .join(' ');
}

const HELD_VERSION = 1;

function classicSubscription(topics: readonly string[], owns: string): Buffer {
  const ownedPartitions = held(owns).map(({ topicId, partitions }) => ({
    topic: topicNameOf(topicId),
    partitions,
  }));
  const bytes = codecOf(ConsumerProtocolSubscription, HELD_VERSION).encode(
    { topics, userData: null, ownedPartitions, generationId: -1, rackId: null },
    2,
  );
  bytes.writeInt16BE(HELD_VERSION, 0);
  return bytes;
}

function classicAssignment(text: string): Buffer {
  const assignedPartitions = held(text).map(({ topicId, partitions }) => ({
    topic: topicNameOf(topicId),
    partitions,
  }));
  const bytes = codecOf(ConsumerProtocolAssignment, HELD_VERSION).encode(
    { assignedPartitions, userData: null },
    2,
  );
  bytes.writeInt16BE(HELD_VERSION, 0);
  return bytes;
}

function tellAssignment(assignment: Buffer): string {
  if (assignment.length === 0) return '';
  const read = codecOf(ConsumerProtocolAssignment, HELD_VERSION).decode(assignment, 2);
  return tellPartitions(
    read.assignedPartitions.map(({ topic, partitions }) => ({ topicId: topicIdOf(topic), partitions })),
  );
}

function held(text: string): { topicId: string; partitions: number[] }[] {
  if (text === 'nothing') return [];
  const topics = new Map<string, number[]>();
  for (const name of text.split(',')) {
    const [topic, partition] = split(name);
    topics.set(topic, [...(topics.get(topic) ?? []), partition]);
  }
  return [...topics].map(([topic, partitions]) => ({ topicId: topicIdOf(topic), partitions }));
}

function list(text: string): string[] {
  return text === '' ? [] : text.split(',');
}

function split(name: string): readonly [topic: string, partition: number] {
  const at = name.lastIndexOf('-');
  return [name.slice(0, at), Number(name.slice(at + 1))];
}

function errorName(errorCode: number | undefined): string {
  return NAMES.get(errorCode ?? 0) ?? String(errorCode);
}
