import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { Random } from '../../base/random.ts';
import { METADATA_TOPIC_ID, ZERO_UUID } from '../../base/uuid.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { METADATA_TOPIC_NAME } from '../rpc/message-validation.ts';
import type {
  OutboundResponse,
  RaftEffect,
  RaftOptions,
  RaftInitialState,
  OutboundRequest,
  ServedApiKey,
} from '../raft-api.ts';
import {
  CLUSTER_ID,
  directoryIdOf,
  endpointsOf,
  optionsOf,
  roundTrip,
  API_VERSIONS_RESPONSE,
  versionOf,
  voterOf,
} from '../../../sim/raft/fixtures.ts';
import { RaftMachine } from '../raft-machine.ts';
import { VoterSet } from '../voter-set.ts';

/** The arguments of a command, such as `at=5@2` or the flag `pre`. */
type CommandArgs = ReadonlyMap<string, string>;

/**
 * Runs a transcript and returns it with regenerated output. Lines starting with `> ` are events, and indented
 * lines are the machine's output. Comments and blank lines are preserved. Example events:
 *
 *     > start voters=1,2,3 node=1 kraft=1 epoch=2 leader=3 voted=3 log=0@1,4@2..9 snapshot=4@1
 *     > tick 2000 | persisted | flushed | append 2 | resign | shutdown
 *     > failed #3 UNSUPPORTED_VERSION | frozen 10@2 voters=1,2,3
 *     > vote from=2 epoch=3 last=9@2 pre | begin from=2 epoch=3 | end from=2 epoch=3 successors=1,3
 *     > fetch from=2 epoch=3 at=9@2 hw=4 wait=500 | snapshot from=2 epoch=3 id=4@1 position=0
 *     > add 4 | remove 2 | update 2 | describe
 *     > granted #1 epoch=3 | rejected #1 epoch=3 leader=2 | done #1 …
 *     > fetched #1 epoch=3 leader=2 records=9@3..11 hw=9 diverging=4@1 snapshot=9@2 error=…
 *     > chunk #1 epoch=3 leader=2 id=9@2 size=20 position=0 bytes=12
 */
export function runTranscript(text: string): string {
  const out: string[] = [];
  const runner = new TranscriptRunner();
  for (const line of text.trimEnd().split('\n')) {
    if (line.startsWith('> ')) {
      out.push(line);
      for (const effect of runner.event(line.slice(2))) out.push(`  ${effect}`);
      out.push(`  = ${runner.summary()}`);
    } else if (!line.startsWith('  ')) out.push(line);
  }
  return `${out.join('\n')}\n`;
}

class TranscriptRunner {
  #machine: RaftMachine | null = null;
  #options: RaftOptions | null = null;
  #nowMs = 0;
  #requestId = 0;
  #tickets: { readonly type: string; readonly ticket: number }[] = [];

  event(line: string): string[] {
    const [command = '', ...rest] = line.split(' ');
    const args = new Map(rest.map((arg) => parseArg(arg)));
    if (command === 'start') this.#start(args);
    else this.#execute(command, rest, args);
    const machine = this.#machine as RaftMachine;
    const effects = machine.takeEffects();
    machine.checkInvariants();
    return effects.map((effect) => this.#formatEffect(effect));
  }

  summary(): string {
    const machine = this.#machine as RaftMachine;
    if (machine.failure !== null) return 'stopped';
    const { role, epoch, leaderId, logStartOffset, logEndOffset, highWatermark } = machine;
    const deadline = machine.nextDeadlineMs - this.#nowMs;
    const log = `${logStartOffset}..${logEndOffset}`;
    return `${role} epoch=${epoch} leader=${leaderId} log=${log} hw=${highWatermark} next=${deadline === Infinity ? '-' : deadline}`;
  }

  #start(args: CommandArgs): void {
    this.#tickets = [];
    const voters = parseIds(args.get('voters')).map((id) => voterOf(id));
    const isDynamic = args.get('kraft') === '1';
    const nodeId = Number(args.get('node') ?? 1);
    const configured = isDynamic ? [] : voters.map((voter) => ({ ...voter, voterDirectoryId: ZERO_UUID }));
    this.#options = optionsOf(nodeId, new Random(1), {
      configured,
      overrides: {
        autoJoin: args.has('autojoin'),
        bootstrapServers: parseIds(args.get('bootstrap')).flatMap((id) => endpointsOf(id)),
      },
    });
    const snapshotId = args.has('snapshot') ? parsePair(args.get('snapshot')) : isDynamic ? [0, 0] : null;
    const quorumInfo = { kraftVersion: isDynamic ? 1 : 0, voters: isDynamic ? new VoterSet(voters) : null };
    const id = snapshotId && { endOffset: snapshotId[0] as number, epoch: snapshotId[1] as number };
    const { epochs, endOffset } = parseLog(args.get('log'));
    const startOffset = id?.endOffset ?? 0;
    const votedId = Number(args.get('voted') ?? -1);
    const initialState: RaftInitialState = {
      election: {
        epoch: Number(args.get('epoch') ?? 0),
        leaderId: Number(args.get('leader') ?? -1),
        votedId,
        votedDirectoryId: votedId < 0 ? ZERO_UUID : directoryIdOf(votedId),
        kraftVersion: quorumInfo.kraftVersion,
        voterIds: [],
      },
      log: {
        startOffset,
        endOffset: Math.max(endOffset, startOffset),
        epochs,
        snapshots: id === null ? [] : [{ id, sizeBytes: 20 }],
      },
      snapshot: id && { id, quorumInfo },
      controlRecords: [],
    };
    this.#machine = new RaftMachine(this.#options, initialState, this.#nowMs);
  }

  #execute(command: string, rest: readonly string[], args: CommandArgs): void {
    const machine = this.#machine as RaftMachine;
    const now = this.#nowMs;
    const [first = ''] = rest;
    const correlationId = Number(first.slice(1));
    switch (command) {
      case 'tick':
        this.#nowMs += Number(first);
        return machine.tick(this.#nowMs);
      case 'persisted':
        return machine.onElectionPersisted(this.#ticket('persist-election', first), now);
      case 'flushed':
        return machine.onFlushed(this.#ticket('flush', first), now);
      case 'append':
        return void machine.append(Number(first), now);
      case 'resign':
        return machine.resign(machine.epoch, now);
      case 'shutdown':
        return machine.shutdown(now);
      case 'upgrade':
        return void machine.upgradeKraftVersion(Number(first), false, now);
      case 'write-failed':
        return machine.onWriteFailed(Number(first), now);
      case 'snapshot-written': {
        const [endOffset, epoch] = parsePair(first);
        return machine.onSnapshotWritten({ id: { endOffset, epoch }, sizeBytes: 20 }, now);
      }
      case 'log-start':
        return machine.onLogStartAdvanced(Number(first), now);
      case 'failed':
        return machine.onRequestFailed(
          correlationId,
          ErrorCode[(rest[1] ?? 'NETWORK_EXCEPTION') as keyof typeof ErrorCode],
          now,
        );
      case 'frozen': {
        const [endOffset, epoch] = parsePair(first);
        const voters = new VoterSet(parseIds(args.get('voters')).map((id) => voterOf(id)));
        return machine.onSnapshotFrozen(
          { snapshot: { id: { endOffset, epoch }, sizeBytes: 20 }, quorumInfo: { kraftVersion: 1, voters } },
          now,
        );
      }
      case 'versions':
        return machine.onResponse(correlationId, API_VERSIONS_RESPONSE, [], now);
      case 'granted':
      case 'rejected':
      case 'done':
      case 'chunk':
      case 'fetched':
        return this.#respond(command, correlationId, args);
      default:
        return this.#request(command, first, args);
    }
  }

  /**
   * Returns the ticket of the latest effect of this type, skipping the `back` most recent ones (none if
   * empty).
   */
  #ticket(type: string, back: string): number {
    const found = this.#tickets.filter((entry) => entry.type === type).at(-1 - Number(back || 0));
    assert(found !== undefined, `no ${type} effect has been emitted`);
    return found.ticket;
  }

  #request(command: string, first: string, args: CommandArgs): void {
    const machine = this.#machine as RaftMachine;
    const options = this.#options as RaftOptions;
    const [apiKey, body] = buildRequest(command, first, args, options.nodeId);
    const requestId = ++this.#requestId;
    const decoded = roundTrip(apiKey, 'request', body);
    machine.onRequest({ requestId, apiKey, apiVersion: versionOf(apiKey), body: decoded }, this.#nowMs);
  }

  #respond(command: string, correlationId: number, args: CommandArgs): void {
    const machine = this.#machine as RaftMachine;
    const [apiKey, body, batches] = buildResponse(command, args);
    machine.onResponse(correlationId, roundTrip(apiKey, 'response', body), batches, this.#nowMs);
  }

  #formatEffect(effect: RaftEffect): string {
    if ('ticket' in effect) this.#tickets.push(effect);
    switch (effect.type) {
      case 'persist-election': {
        const { epoch, leaderId, votedId } = effect.state;
        return `persist-election epoch=${epoch} leader=${leaderId} voted=${votedId}`;
      }
      case 'send':
        return formatRequest(effect);
      case 'respond':
        return formatResponse(effect);
      case 'append-control': {
        const records = effect.records.map((record) =>
          record.type === 'KRAFT_VOTERS'
            ? `KRAFT_VOTERS(${record.voters.map(({ voterId }) => voterId).join(',')})`
            : record.type,
        );
        return `append-control at ${effect.baseOffset} epoch=${effect.epoch} ${records.join(' ')}`;
      }
      case 'append-fetched':
        return `append-fetched ${effect.baseOffset}..${effect.endOffset} from #${effect.correlationId}`;
      case 'flush':
        return `flush to ${effect.endOffset}`;
      case 'truncate':
        return `truncate to ${effect.endOffset}`;
      case 'write-snapshot':
        return `write-snapshot ${effect.id.endOffset}@${effect.id.epoch} at ${effect.position}`;
      case 'begin-snapshot':
      case 'freeze-snapshot':
      case 'discard-snapshot':
      case 'install-snapshot':
        return `${effect.type} ${effect.id.endOffset}@${effect.id.epoch}`;
      case 'high-watermark':
        return `high-watermark ${effect.offset}`;
      case 'leader':
        return `leader ${effect.leaderId} epoch=${effect.epoch}`;
      case 'lead':
        return `lead epoch=${effect.epoch} from ${effect.epochStartOffset}`;
      case 'stop-leading':
        return `stop-leading epoch=${effect.epoch}`;
      case 'warn': {
        const { event, ...fields } = effect.fields;
        const details = Object.entries(fields).map(([name, value]) => `${name}=${String(value)}`);
        return ['warn:', event, ...details].join(' ');
      }
      default:
        return `${effect.type}: ${effect.message}`;
    }
  }
}

function formatRequest(effect: OutboundRequest): string {
  const { destination, correlationId, apiKey } = effect;
  const to = destination.kind === 'node' ? `to ${destination.id}` : `to bootstrap ${destination.host}`;
  const prefix = (name: string): string => `send #${correlationId} ${name} ${to}`;
  switch (apiKey) {
    case ApiKey.FETCH: {
      const partition = effect.body.topics[0]?.partitions[0];
      return `${prefix('Fetch')} epoch=${partition?.currentLeaderEpoch} at=${partition?.fetchOffset}@${partition?.lastFetchedEpoch} hw=${partition?.highWatermark}`;
    }
    case ApiKey.API_VERSIONS:
      return prefix('ApiVersions');
    case ApiKey.VOTE: {
      const partition = effect.body.topics[0]?.partitions[0];
      const name = partition?.preVote === true ? 'PreVote' : 'Vote';
      return `${prefix(name)} epoch=${partition?.replicaEpoch} last=${partition?.lastOffset}@${partition?.lastOffsetEpoch}`;
    }
    case ApiKey.BEGIN_QUORUM_EPOCH:
      return `${prefix('BeginQuorumEpoch')} epoch=${effect.body.topics[0]?.partitions[0]?.leaderEpoch}`;
    case ApiKey.END_QUORUM_EPOCH: {
      const partition = effect.body.topics[0]?.partitions[0];
      const successors =
        partition?.preferredCandidates?.map(({ candidateId }) => candidateId).join(',') ?? '';
      return `${prefix('EndQuorumEpoch')} epoch=${partition?.leaderEpoch} successors=${successors}`;
    }
    case ApiKey.FETCH_SNAPSHOT: {
      const partition = effect.body.topics[0]?.partitions[0];
      return `${prefix('FetchSnapshot')} id=${partition?.snapshotId.endOffset}@${partition?.snapshotId.epoch} position=${partition?.position}`;
    }
    case ApiKey.ADD_RAFT_VOTER:
      return `${prefix('AddRaftVoter')} voter=${effect.body.voterId}`;
    case ApiKey.REMOVE_RAFT_VOTER:
      return `${prefix('RemoveRaftVoter')} voter=${effect.body.voterId}`;
    case ApiKey.UPDATE_RAFT_VOTER:
      return `${prefix('UpdateRaftVoter')} voter=${effect.body.voterId}`;
  }
}

function formatResponse(effect: OutboundResponse): string {
  const parts = [`respond to request ${effect.requestId}:`];
  // Voter change responses always show their top-level error code; the others show it only on failure.
  const { body } = effect;
  if (
    effect.apiKey < ApiKey.ADD_RAFT_VOTER &&
    'errorCode' in body &&
    body.errorCode !== undefined &&
    body.errorCode !== ErrorCode.NONE
  )
    parts.push(errorName(body.errorCode));
  if (effect.apiKey >= ApiKey.ADD_RAFT_VOTER)
    parts.push(`error=${errorName((body as { errorCode: number }).errorCode)}`);
  if (effect.apiKey === ApiKey.FETCH) {
    const partition = effect.body.responses[0]?.partitions[0];
    if (partition !== undefined) {
      parts.push(
        formatLeader(
          partition.errorCode,
          partition.currentLeader?.leaderId ?? -1,
          partition.currentLeader?.leaderEpoch ?? -1,
        ),
      );
      parts.push(`hw=${partition.highWatermark}`);
      if (partition.divergingEpoch !== undefined) {
        parts.push(`diverging=${partition.divergingEpoch.endOffset}@${partition.divergingEpoch.epoch}`);
      }
      if (partition.snapshotId !== undefined)
        parts.push(`snapshot=${partition.snapshotId.endOffset}@${partition.snapshotId.epoch}`);
    }
    if (effect.records !== null)
      parts.push(`records=${effect.records.fromOffset}..${effect.records.endOffset}`);
  } else if (effect.apiKey === ApiKey.VOTE) {
    const partition = effect.body.topics[0]?.partitions[0];
    if (partition !== undefined) {
      parts.push(
        partition.voteGranted ? 'granted' : 'rejected',
        formatLeader(partition.errorCode, partition.leaderId, partition.leaderEpoch),
      );
    }
  } else if (effect.apiKey === ApiKey.BEGIN_QUORUM_EPOCH || effect.apiKey === ApiKey.END_QUORUM_EPOCH) {
    const partition = effect.body.topics[0]?.partitions[0];
    if (partition !== undefined)
      parts.push(formatLeader(partition.errorCode, partition.leaderId, partition.leaderEpoch));
  } else if (effect.apiKey === ApiKey.FETCH_SNAPSHOT) {
    const partition = effect.body.topics[0]?.partitions[0];
    if (partition !== undefined) {
      parts.push(
        `error=${errorName(partition.errorCode)} size=${partition.size} position=${partition.position}`,
      );
    }
    if (effect.snapshot !== null) parts.push(`bytes=${effect.snapshot.maxBytes}`);
  } else if (effect.apiKey === ApiKey.DESCRIBE_QUORUM) {
    const partition = effect.body.topics[0]?.partitions[0];
    const formatReplicas = (
      replicas: readonly { replicaId: number; logEndOffset: number }[] | undefined,
    ): string =>
      (replicas ?? []).map(({ replicaId, logEndOffset }) => `${replicaId}:${logEndOffset}`).join(',');
    if (partition !== undefined) {
      parts.push(
        formatLeader(partition.errorCode, partition.leaderId, partition.leaderEpoch),
        `hw=${partition.highWatermark}`,
      );
      parts.push(
        `voters=${formatReplicas(partition.currentVoters)} observers=${formatReplicas(partition.observers)}`,
      );
    }
  }
  return parts.join(' ');
}

function formatLeader(errorCode: number, leaderId: number, epoch: number): string {
  const error = errorCode === ErrorCode.NONE ? '' : `error=${errorName(errorCode)} `;
  return `${error}leader=${leaderId} epoch=${epoch}`;
}

function buildRequest(
  command: string,
  first: string,
  args: CommandArgs,
  nodeId: number,
): [ServedApiKey, object] {
  const from = Number(args.get('from') ?? -1);
  const epoch = Number(args.get('epoch') ?? 0);
  const clusterId = args.get('cluster') ?? CLUSTER_ID;
  const topicName = args.get('topic') ?? METADATA_TOPIC_NAME;
  const voter = Number(args.get('to') ?? nodeId);
  const disk = Number(args.get('disk') ?? 0);
  const topics = (partition: object): object[] => [
    { topicName, partitions: [{ partitionIndex: 0, ...partition }] },
  ];
  const [offset, offsetEpoch] = parsePair(args.get('at') ?? args.get('last') ?? args.get('id') ?? '0@0');
  switch (command) {
    case 'vote': {
      const partition = {
        replicaEpoch: epoch,
        replicaId: from,
        replicaDirectoryId: directoryIdOf(from, Number(args.get('fromdisk') ?? 0)),
        voterDirectoryId: directoryIdOf(voter, disk),
        lastOffsetEpoch: offsetEpoch,
        lastOffset: offset,
        preVote: args.has('pre'),
      };
      return [ApiKey.VOTE, { clusterId, voterId: voter, topics: topics(partition) }];
    }
    case 'begin': {
      const partition = { voterDirectoryId: directoryIdOf(voter, disk), leaderId: from, leaderEpoch: epoch };
      return [
        ApiKey.BEGIN_QUORUM_EPOCH,
        { clusterId, voterId: voter, topics: topics(partition), leaderEndpoints: endpointsOf(from) },
      ];
    }
    case 'end': {
      const preferredCandidates = parseIds(args.get('successors')).map((id) => ({
        candidateId: id,
        candidateDirectoryId: directoryIdOf(id),
      }));
      const partition = { leaderId: from, leaderEpoch: epoch, preferredCandidates };
      return [
        ApiKey.END_QUORUM_EPOCH,
        { clusterId, topics: topics(partition), leaderEndpoints: endpointsOf(from) },
      ];
    }
    case 'fetch':
      return buildFetchRequest(args, { clusterId, from, epoch });
    case 'snapshot': {
      const partition = {
        partition: 0,
        currentLeaderEpoch: epoch,
        snapshotId: { endOffset: offset, epoch: offsetEpoch },
        position: Number(args.get('position') ?? 0),
        replicaDirectoryId: directoryIdOf(from),
      };
      return [
        ApiKey.FETCH_SNAPSHOT,
        { clusterId, replicaId: from, topics: [{ name: topicName, partitions: [partition] }] },
      ];
    }
    case 'describe':
      return [ApiKey.DESCRIBE_QUORUM, { topics: topics({}) }];
    default:
      return buildVoterChangeRequest(command, Number(first), { clusterId, epoch, disk });
  }
}

function buildFetchRequest(
  args: CommandArgs,
  common: { readonly clusterId: string; readonly from: number; readonly epoch: number },
): [ServedApiKey, object] {
  const { clusterId, from, epoch } = common;
  const [fetchOffset, lastFetchedEpoch] = parsePair(args.get('at'));
  const partition = {
    partition: 0,
    currentLeaderEpoch: epoch,
    fetchOffset,
    lastFetchedEpoch,
    partitionMaxBytes: 1000,
    replicaDirectoryId: directoryIdOf(from, Number(args.get('fromdisk') ?? 0)),
    highWatermark: Number(args.get('hw') ?? -1),
  };
  const body = {
    clusterId,
    replicaState: { replicaId: from, replicaEpoch: -1 },
    maxWaitMs: Number(args.get('wait') ?? 500),
    minBytes: 0,
    topics: [{ topicId: METADATA_TOPIC_ID, partitions: [partition] }],
    forgottenTopicsData: [],
  };
  return [ApiKey.FETCH, body];
}

function buildVoterChangeRequest(
  command: string,
  voterId: number,
  common: { readonly clusterId: string; readonly epoch: number; readonly disk: number },
): [ServedApiKey, object] {
  const { clusterId } = common;
  const voterDirectoryId = directoryIdOf(voterId, common.disk);
  const listeners = endpointsOf(voterId);
  switch (command) {
    case 'add':
      return [ApiKey.ADD_RAFT_VOTER, { clusterId, timeoutMs: 1000, voterId, voterDirectoryId, listeners }];
    case 'remove':
      return [ApiKey.REMOVE_RAFT_VOTER, { clusterId, voterId, voterDirectoryId }];
    case 'update': {
      const kRaftVersionFeature = { minSupportedVersion: 0, maxSupportedVersion: 1 };
      const currentLeaderEpoch = common.epoch;
      return [
        ApiKey.UPDATE_RAFT_VOTER,
        { clusterId, currentLeaderEpoch, voterId, voterDirectoryId, listeners, kRaftVersionFeature },
      ];
    }
    default:
      throw new Error(`unknown event: ${command}`);
  }
}

type Batches = Parameters<RaftMachine['onResponse']>[2];

function buildResponse(command: string, args: CommandArgs): [ServedApiKey, object, Batches] {
  const leaderId = Number(args.get('leader') ?? -1);
  const leaderEpoch = Number(args.get('epoch') ?? 0);
  const error = args.get('error') ?? 'NONE';
  const errorCode = ErrorCode[error as keyof typeof ErrorCode];
  const common = { partitionIndex: 0, errorCode, leaderId, leaderEpoch };
  const nodes =
    leaderId < 0 ? [] : endpointsOf(leaderId).map(({ host, port }) => ({ nodeId: leaderId, host, port }));
  const bodyOf = (partition: object): object => ({
    errorCode: ErrorCode.NONE,
    topics: [{ topicName: METADATA_TOPIC_NAME, partitions: [partition] }],
    nodeEndpoints: nodes,
  });
  const pair = (name: string): { endOffset: number; epoch: number } | undefined => {
    if (!args.has(name)) return undefined;
    const [endOffset, epoch] = parsePair(args.get(name));
    return { endOffset, epoch };
  };
  switch (command) {
    case 'granted':
    case 'rejected': {
      const partition = { ...common, voteGranted: command === 'granted' };
      return [ApiKey.VOTE, bodyOf(partition), []];
    }
    case 'done':
      return [ApiKey.BEGIN_QUORUM_EPOCH, bodyOf(common), []];
    case 'chunk': {
      const snapshotId = pair('id') ?? { endOffset: 0, epoch: 0 };
      const partition = {
        index: 0,
        errorCode,
        snapshotId,
        currentLeader: { leaderId, leaderEpoch },
        size: Number(args.get('size') ?? 0),
        position: Number(args.get('position') ?? 0),
        unalignedRecords: Buffer.alloc(Number(args.get('bytes') ?? 0)),
      };
      const body = {
        errorCode: ErrorCode.NONE,
        topics: [{ name: METADATA_TOPIC_NAME, partitions: [partition] }],
      };
      return [ApiKey.FETCH_SNAPSHOT, { ...body, nodeEndpoints: nodes }, []];
    }
    default: {
      const diverging = pair('diverging');
      const snapshotId = pair('snapshot');
      const partition = {
        partitionIndex: 0,
        errorCode,
        highWatermark: Number(args.get('hw') ?? -1),
        currentLeader: { leaderId, leaderEpoch },
        ...(diverging !== undefined && { divergingEpoch: diverging }),
        ...(snapshotId !== undefined && { snapshotId }),
        abortedTransactions: null,
        records: null,
      };
      const responses = [{ topicId: METADATA_TOPIC_ID, partitions: [partition] }];
      const nodeEndpoints = nodes.map((node) => ({ ...node, rack: null }));
      return [
        ApiKey.FETCH,
        { errorCode: ErrorCode.NONE, responses, nodeEndpoints },
        parseBatches(args.get('records')),
      ];
    }
  }
}

/** Parses batches written as `baseOffset@epoch..endOffset`, such as `9@3..11,11@4..12`. */
function parseBatches(text: string | undefined): Batches {
  return (text?.split(',') ?? []).map((batch) => {
    const [pair, end] = batch.split('..');
    const [baseOffset, epoch] = parsePair(pair);
    return { baseOffset, endOffset: Number(end), epoch, controlRecords: [] };
  });
}

/** Parses the start offset of each epoch followed by the log end offset, such as `0@1,4@2..9`. */
function parseLog(text: string | undefined): {
  epochs: { epoch: number; startOffset: number }[];
  endOffset: number;
} {
  if (text === undefined) return { epochs: [], endOffset: 0 };
  const [starts = '', end] = text.split('..');
  const epochs = starts.split(',').map((entry) => {
    const [startOffset, epoch] = parsePair(entry);
    return { epoch, startOffset };
  });
  return { epochs, endOffset: Number(end) };
}

/** Parses `offset@epoch`. A missing part is 0. */
function parsePair(text: string | undefined): [number, number] {
  const [offset, epoch] = (text ?? '').split('@').map(Number);
  return [offset ?? 0, epoch ?? 0];
}

function parseIds(text: string | undefined): number[] {
  return text === undefined || text === '' ? [] : text.split(',').map(Number);
}

function parseArg(arg: string): [string, string] {
  const separator = arg.indexOf('=');
  return separator < 0 ? [arg, ''] : [arg.slice(0, separator), arg.slice(separator + 1)];
}
