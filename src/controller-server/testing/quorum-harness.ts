import assert from 'node:assert/strict';
import { HostClock, VirtualClock } from '../../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import type { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { Random } from '../../base/random.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import { createTopics, registration } from '../../controller/testing/controller-harness.ts';
import type { ControllerApiKey, ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { PortableCompute } from '../../io/node/portable/compute.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import { openLogDirectories } from '../../log/directory/open-directories.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { OutboundRequest, ServedApiKey } from '../../raft/raft-api.ts';
import {
  endpointsOf,
  roundTrip,
  API_VERSIONS_RESPONSE,
  versionOf,
  voterOf,
} from '../../../sim/raft/fixtures.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { QuorumController } from '../quorum-controller.ts';
import type { PeerResponseCallback, PeerRequest, RaftSendResult } from '../../quorum/raft-transport.ts';
import {
  BROKER_HEARTBEAT_VERSION,
  BROKER_REGISTRATION_VERSION,
  contentOf,
  CREATE_TOPICS_VERSION,
} from './controller-machine.ts';

const compute = new PortableCompute();
/** The client identity used for all requests. */
export const ANONYMOUS = { clientId: '', principal: 'User:ANONYMOUS', clientHost: '' };
const UNREACHABLE: RaftSendResult = { body: null, errorCode: ErrorCode.NETWORK_EXCEPTION };

export interface Member {
  readonly disk: VirtualDisk;
  hostClock: HostClock;
  /** Whether the member is running. Its controller may still be opening. */
  isUp: boolean;
  controller: QuorumController | null;
  directory: LogDirectory | null;
  image: MetadataImage | null;
  /** The first image published since the member last started. */
  firstImage: MetadataImage | null;
  /** The fatal error that the controller reported, if any. */
  failure?: BrokerError;
  requestHandler: ((request: PeerRequest, done: PeerResponseCallback) => void) | null;
}

/** Simulates a busy event loop: deferred callbacks run late, but in order. */
class BusyClock extends HostClock {
  readonly #delayMs: () => number;
  #lastMs = 0;

  constructor(clock: VirtualClock, delayMs: () => number) {
    super(clock, 0);
    this.#delayMs = delayMs;
  }

  override defer(callback: () => void): void {
    this.#lastMs = Math.max(this.#lastMs, this.monotonicMs() + this.#delayMs());
    this.schedule(this.#lastMs, callback);
  }
}

/**
 * A quorum of `QuorumController`s on virtual disks. Messages between them pass through the real wire
 * encoding.
 */
export class QuorumHarness {
  readonly clock = new VirtualClock();
  readonly members = new Map<number, Member>();
  readonly isolated = new Set<number>();
  /** Event loop delay by member id, in ms. */
  readonly loopDelayMs = new Map<number, number>();
  readonly #random: Random;
  readonly #voters: number;
  readonly #configs: Record<string, string>;
  #brokerEpoch = -1;

  constructor(seed: number, nodes: number, voters = nodes, configs: Record<string, string> = {}) {
    this.#random = new Random(seed);
    this.#voters = voters;
    this.#configs = configs;
    for (let id = 1; id <= nodes; id++) {
      const random = this.#random.fork();
      const disk = new VirtualDisk({ clock: this.clock, random, latency: SSD_LATENCY });
      this.members.set(id, {
        disk,
        hostClock: this.clock.forHost(),
        isUp: false,
        controller: null,
        directory: null,
        image: null,
        firstImage: null,
        requestHandler: null,
      });
      this.start(id);
    }
  }

  /** Starts a member unless it is already running. */
  start(id: number): void {
    const member = this.members.get(id) as Member;
    if (member.isUp) return;
    member.isUp = true;
    member.firstImage = null;
    member.hostClock = new BusyClock(this.clock, () => this.loopDelayMs.get(id) ?? 0);
    const { hostClock, disk } = member;
    const environment = { clock: hostClock, disk, compute, logger: nullLogger, random: this.#random.fork() };
    const hostInfo = { hostName: 'localhost', workingDirectory: '/' };
    const config = developmentConfig({ 'node.id': `${id}`, ...this.#configs }, hostInfo);
    const voters = Array.from({ length: this.#voters }, (_, i) => ({
      ...voterOf(i + 1),
      voterDirectoryId: ZERO_UUID,
    }));
    const quorum = {
      transport: {
        send: (request: OutboundRequest, done: (reply: RaftSendResult) => void) =>
          this.#send(id, request, done),
        serve: (handle: (request: PeerRequest, done: PeerResponseCallback) => void) => {
          member.requestHandler = handle;
        },
        isFailing: () => false,
      },
      voters,
      endpoints: endpointsOf(id),
      listenerName: 'CONTROLLER',
      bootstrapServers: [],
      canBecomeVoter: id <= this.#voters,
    };
    const identity = { nodeId: id, clusterId: 'odradek-harness-cluster', formatIfBlank: true };
    openLogDirectories(environment, { paths: [config.metadataLogDir], ...identity }, (error, [directory]) => {
      if (directory === undefined) throw error ?? new Error('failed to open the log directory');
      member.directory = directory;
      const onFailed = (failure: BrokerError): void => {
        member.failure = failure;
      };
      QuorumController.open({ environment, config, directory, quorum, onFailed }, (failure, controller) => {
        if (controller === null) throw failure ?? new Error('failed to open the controller');
        member.controller = controller;
        controller.subscribe({
          onMetadata: (_delta, image) => {
            member.image = image;
            member.firstImage ??= image;
          },
        });
      });
    });
  }

  crash(id: number): void {
    const member = this.members.get(id) as Member;
    member.hostClock.stop();
    member.disk.crash('power');
    member.isUp = false;
    member.controller = null;
    member.requestHandler = null;
  }

  /** Shuts a member down cleanly and returns the elapsed time in ms. */
  stop(id: number): number {
    const member = this.members.get(id) as Member;
    const startedMs = this.clock.monotonicMs();
    let isClosed = false;
    member.controller?.close(() => {
      isClosed = true;
    });
    assert.ok(this.clock.runUntilTrue(() => isClosed, 60_000));
    member.directory?.release();
    member.hostClock.stop();
    member.isUp = false;
    member.controller = null;
    member.requestHandler = null;
    return this.clock.monotonicMs() - startedMs;
  }

  get leader(): QuorumController | null {
    const leading = [...this.members.values()].flatMap(({ controller }) =>
      controller?.state === 'leading' ? [controller] : [],
    );
    return leading.sort((a, b) => b.epoch - a.epoch)[0] ?? null;
  }

  leaderId(): number {
    return (
      [...this.members].find(
        ([, { controller }]) => controller !== null && controller === this.leader,
      )?.[0] ?? -1
    );
  }

  /** Registers and unfences broker 1, so that topics can be created. */
  joinBroker(): void {
    if (this.#brokerEpoch < 0) {
      this.#brokerEpoch =
        this.call(
          ApiKey.BROKER_REGISTRATION,
          BROKER_REGISTRATION_VERSION,
          registration(1, { incarnation: 1 }),
        )?.brokerEpoch ?? -1;
    }
    const currentMetadataOffset = this.leader?.committedEndOffset ?? 0;
    const heartbeat = { brokerId: 1, brokerEpoch: this.#brokerEpoch, currentMetadataOffset };
    this.call(ApiKey.BROKER_HEARTBEAT, BROKER_HEARTBEAT_VERSION, {
      ...heartbeat,
      wantFence: false,
      wantShutDown: false,
      cordonedLogDirs: null,
      offlineLogDirs: [],
    });
  }

  createTopic(name: string, numPartitions = 3): void {
    this.joinBroker();
    this.call(
      ApiKey.CREATE_TOPICS,
      CREATE_TOPICS_VERSION,
      createTopics([{ name, numPartitions, replicationFactor: 1 }]),
    );
  }

  /**
   * Sends a request to the current leader and retries on NOT_CONTROLLER. Fails the test on any other error,
   * or after 60 seconds of virtual time.
   */
  call<K extends ControllerApiKey>(
    apiKey: K,
    version: number,
    body: ControllerApis[K]['request'],
  ): ControllerApis[K]['response'] | null {
    let errorCode: ErrorCode | null = ErrorCode.NOT_CONTROLLER;
    let response: ControllerApis[K]['response'] | null = null;
    const send = (): void => {
      errorCode = null;
      this.leader?.forward(apiKey, version, body, ANONYMOUS, (code, responseBody) => {
        errorCode = code;
        response = responseBody;
      });
    };
    const isDone = this.clock.runUntilTrue(() => {
      if (errorCode === ErrorCode.NOT_CONTROLLER && this.leader !== null) send();
      return errorCode === ErrorCode.NONE;
    }, 60_000);
    assert.ok(isDone, `the request ended with error code ${String(errorCode)}`);
    return response;
  }

  /** Runs until all members have published the same image. */
  converge(): void {
    const hasConverged = (): boolean => {
      const { leader } = this;
      if (leader === null) return false;
      const controllers = [...this.members.values()].flatMap(({ controller }) => controller ?? []);
      return (
        controllers.length === this.members.size &&
        controllers.every(
          ({ committedEndOffset }) => committedEndOffset === leader.image.provenance.offset + 1,
        )
      );
    };
    assert.ok(this.clock.runUntilTrue(hasConverged, 60_000), 'the members did not converge');
    const [first, ...others] = [...this.members.values()].map(({ image }) =>
      contentOf(image as MetadataImage),
    );
    for (const other of others) assert.deepEqual(other, first);
    for (const { controller } of this.members.values()) controller?.checkInvariants();
  }

  #send(from: number, request: OutboundRequest, done: (reply: RaftSendResult) => void): void {
    const to = Number(request.destination.host.slice('node'.length));
    const sender = this.members.get(from) as Member;
    const { requestHandler } = sender;
    const afterNetworkDelay = (callback: () => void): void => {
      this.clock.schedule(this.clock.monotonicMs() + this.#random.below(5), callback);
    };
    const reply = (raftReply: RaftSendResult): void =>
      afterNetworkDelay(() => {
        if (sender.requestHandler === requestHandler) done(raftReply);
      });
    afterNetworkDelay(() => {
      const target = this.members.get(to);
      if (
        target === undefined ||
        target.requestHandler === null ||
        this.isolated.has(from) ||
        this.isolated.has(to)
      ) {
        return reply(UNREACHABLE);
      }
      if (request.apiKey === ApiKey.API_VERSIONS) return reply({ body: API_VERSIONS_RESPONSE });
      const apiKey: ServedApiKey = request.apiKey;
      const peer = {
        apiKey,
        apiVersion: versionOf(apiKey),
        body: roundTrip(apiKey, 'request', request.body),
      };
      return target.requestHandler(peer, (body) => {
        if (body === null || this.isolated.has(from) || this.isolated.has(to)) return reply(UNREACHABLE);
        return reply({ body: roundTrip(apiKey, 'response', body) });
      });
    });
  }
}
