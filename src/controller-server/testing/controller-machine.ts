import assert from 'node:assert/strict';
import { VirtualClock, type HostClock } from '../../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk, type VirtualDiskOptions } from '../../../sim/virtual/disk.ts';
import type { BrokerError } from '../../base/broker-error.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { Random } from '../../base/random.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import { registration } from '../../controller/testing/controller-harness.ts';
import type { ControllerApiKey, ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { PortableCompute } from '../../io/node/portable/compute.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import { openLogDirectories } from '../../log/directory/open-directories.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { QuorumController } from '../quorum-controller.ts';

/** The API versions of the requests that the tests send. */
export const BROKER_HEARTBEAT_VERSION = 1;
export const BROKER_REGISTRATION_VERSION = 4;
export const CREATE_TOPICS_VERSION = 7;
export const DELETE_TOPICS_VERSION = 6;

const ANONYMOUS = { principal: 'User:ANONYMOUS', clientHost: '127.0.0.1' };
const compute = new PortableCompute();

/** Returns the contents of an image in a comparable form. */
export function contentOf(image: MetadataImage): unknown {
  return { provenance: image.provenance, records: [...image.toRecords()] };
}

/** A subscriber that verifies that publications form an unbroken chain. */
export class RecordingSubscriber implements MetadataPublisher {
  image = MetadataImage.EMPTY;
  calls = 0;
  /** Every published image, in order. */
  readonly images: MetadataImage[] = [];
  /** The first published image. After a restart, this is the replayed state. */
  first: MetadataImage | null = null;

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    assert.equal(delta.image, this.image, 'each delta must start from the previous image');
    assert.ok(image.provenance.offset > this.image.provenance.offset);
    this.image = image;
    this.images.push(image);
    this.first ??= image;
    this.calls++;
  }
}

/** The outcome of a request. Both fields are null while it is pending. */
export interface RequestOutcome<R> {
  errorCode: ErrorCode | null;
  response: R | null;
}

/**
 * A simulated host with a virtual disk, on which a `QuorumController` can be started, stopped and crashed.
 */
export class ControllerMachine {
  readonly clock = new VirtualClock();
  readonly disk: VirtualDisk;
  readonly random: Random;
  readonly config: BrokerConfig;
  controller: QuorumController | null = null;
  directory: LogDirectory | null = null;
  subscriber = new RecordingSubscriber();
  #hostClock: HostClock;

  constructor(options: { seed?: number; disk?: VirtualDiskOptions; configs?: Record<string, string> } = {}) {
    this.random = new Random(options.seed ?? 1);
    const random = this.random.fork();
    this.disk = new VirtualDisk({ clock: this.clock, random, latency: SSD_LATENCY, ...options.disk });
    const hostInfo = { hostName: 'localhost', workingDirectory: '/' };
    this.config = developmentConfig(options.configs ?? {}, hostInfo);
    this.#hostClock = this.clock.forHost();
  }

  /** Directory of the metadata log. */
  get logPath(): string {
    return `${this.config.metadataLogDir}/__cluster_metadata-0`;
  }

  /**
   * Starts a controller and runs the clock until startup succeeds or fails. Returns the startup error, or
   * null.
   */
  tryStart(): BrokerError | null {
    this.#hostClock.stop();
    this.#hostClock = this.clock.forHost();
    this.subscriber = new RecordingSubscriber();
    const environment = {
      clock: this.#hostClock,
      disk: this.disk,
      compute,
      logger: nullLogger,
      random: this.random.fork(),
    };
    const paths = [this.config.metadataLogDir];
    let outcome: BrokerError | null | undefined;
    openLogDirectories(
      environment,
      { paths, nodeId: this.config.nodeId, clusterId: 'odradek-harness-cluster', formatIfBlank: true },
      (error, [directory]) => {
        if (directory === undefined) {
          outcome = error;
          return;
        }
        this.directory = directory;
        QuorumController.open({ environment, config: this.config, directory }, (failure, controller) => {
          outcome = failure;
          this.controller = controller;
          controller?.subscribe(this.subscriber);
        });
      },
    );
    assert.ok(
      this.clock.runUntilTrue(() => outcome !== undefined),
      'startup did not finish',
    );
    if (outcome !== null) this.directory?.release();
    return outcome as BrokerError | null;
  }

  /** Like `tryStart`, but throws the startup error. */
  start(): QuorumController {
    const failure = this.tryStart();
    if (failure !== null) throw failure;
    return this.controller as QuorumController;
  }

  /** Shuts down cleanly. */
  stop(): void {
    let closed = false;
    this.controller?.close(() => {
      closed = true;
    });
    assert.ok(this.clock.runUntilTrue(() => closed));
    this.directory?.release();
    this.controller = null;
  }

  /**
   * Runs the controller's shutdown snapshot step, which writes a snapshot only if that shortens the next
   * replay.
   */
  writeFinalSnapshot(): void {
    let done = false;
    this.controller?.writeFinalSnapshot(() => {
      done = true;
    });
    assert.ok(this.clock.runUntilTrue(() => done));
  }

  /** Simulates a power failure or a process crash. */
  crash(kind: 'power' | 'process'): void {
    this.#hostClock.stop();
    this.disk.crash(kind);
    this.controller = null;
  }

  /** Sends a request. The returned outcome is filled in when the response arrives. */
  send<K extends ControllerApiKey>(
    apiKey: K,
    body: ControllerApis[K]['request'],
    apiVersion: number,
  ): RequestOutcome<ControllerApis[K]['response']> {
    const outcome: RequestOutcome<ControllerApis[K]['response']> = { errorCode: null, response: null };
    let inCall = true;
    this.controller?.forward(apiKey, apiVersion, body, ANONYMOUS, (errorCode, response) => {
      assert.ok(!inCall, 'the callback must not be called synchronously');
      assert.equal(outcome.errorCode, null, 'the callback must be called only once');
      outcome.errorCode = errorCode;
      outcome.response = response;
    });
    inCall = false;
    return outcome;
  }

  /** Sends a request and runs until the response arrives. */
  call<K extends ControllerApiKey>(
    apiKey: K,
    body: ControllerApis[K]['request'],
    apiVersion: number,
  ): RequestOutcome<ControllerApis[K]['response']> {
    const outcome = this.send(apiKey, body, apiVersion);
    assert.ok(
      this.clock.runUntilTrue(() => outcome.errorCode !== null),
      'no response arrived',
    );
    return outcome;
  }

  /** Registers and unfences broker 1. Returns its broker epoch, or -1 if the registration failed. */
  joinBroker(incarnation = 1): number {
    const brokerEpoch =
      this.call(ApiKey.BROKER_REGISTRATION, registration(1, { incarnation }), BROKER_REGISTRATION_VERSION)
        .response?.brokerEpoch ?? -1;
    const currentMetadataOffset = this.subscriber.image.provenance.offset;
    const heartbeat = {
      brokerId: 1,
      brokerEpoch,
      currentMetadataOffset,
      wantFence: false,
      wantShutDown: false,
    };
    this.call(
      ApiKey.BROKER_HEARTBEAT,
      { ...heartbeat, cordonedLogDirs: null, offlineLogDirs: [] },
      BROKER_HEARTBEAT_VERSION,
    );
    return brokerEpoch;
  }
}
