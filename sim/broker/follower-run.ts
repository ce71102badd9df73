/**
 * Simulates a follower's log, which is appended to and occasionally truncated and overwritten while slow
 * readers hold leases on the truncated range. A reader may be disconnected, but every complete response must
 * match the log's contents at the time of the read.
 */
import { assert } from '../../src/base/assert.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import { randomUuid } from '../../src/base/uuid.ts';
import type { ConnectionId, ConnectionLimits, FrameTable, Network } from '../../src/io/network.ts';
import { DEFAULT_LOG_CONFIG } from '../../src/log/log-config.ts';
import { LogManager } from '../../src/log/log-manager.ts';
import { openLogDirectories } from '../../src/log/directory/open-directories.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { parseBatches } from '../actors/parse-batches.ts';
import { type RecordIdentity, recordKey } from '../core/events.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import { SSD_LATENCY, VirtualDisk } from '../virtual/disk.ts';
import { VirtualInternet } from '../virtual/network.ts';
import { LogCheck } from '../core/log-check.ts';
import type { World } from '../core/world.ts';

const TOPIC = 'followed';
const ADDRESS = { host: 'follower', port: 9092 } as const;
const READER_COUNT = 4;
const MAX_FRAME_BYTES = 1 << 20;
/** A request is an int64 fetch offset. A response is the int32 log generation followed by batches. */
const REQUEST_BYTES = 8;
const TIME_LIMIT_MS = 600_000;

/** The log's records by offset, between two truncations. */
type Generation = Map<number, RecordIdentity>;

/** Drives a single follower log directly, without a broker. */
export class FollowerRun {
  readonly #world: World;
  readonly #random: Random;
  readonly #internet: VirtualInternet;
  readonly #compute: VirtualCompute;
  readonly #generations: Generation[] = [new Map()];
  #log: PartitionLog | null = null;
  #baseOffsets: number[] = [];
  #nextNumber = 0;
  #leaderEpoch = 1;
  #responsesChecked = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random.fork();
    this.#compute = new VirtualCompute(world.clock);
    // A small window keeps responses, and their leases, in the send queue.
    const windowBytes = this.#random.pick([300, 1_000, 8_000]);
    this.#internet = new VirtualInternet({ clock: world.clock, random: world.random.fork(), windowBytes });
  }

  /** Runs `events` events. A violation is stored in `world.failure`. */
  async run(events: number): Promise<void> {
    const { clock } = this.#world;
    this.#open();
    const opened = await clock.driveUntilTrue(() => this.#log !== null || this.#failed, TIME_LIMIT_MS);
    assert(opened, 'failed to open a log on an empty disk');
    this.#serve();
    for (let i = 0; i < READER_COUNT; i++) this.#startReader(i);
    this.#write();
    const isDone = (): boolean => {
      this.#world.checkInternal(() => this.#log?.checkInvariants());
      return this.#failed || clock.eventsRun >= events;
    };
    await clock.driveUntilTrue(isDone, TIME_LIMIT_MS);
    this.#world.note(
      `${this.#generations.length - 1} truncations, ${this.#responsesChecked} responses checked`,
    );
  }

  get #failed(): boolean {
    return this.#world.failure !== null;
  }

  get #currentGeneration(): Generation {
    return this.#generations.at(-1) as Generation;
  }

  #open(): void {
    const random = this.#random;
    const environment = {
      clock: this.#world.clock.forHost(),
      disk: new VirtualDisk({ clock: this.#world.clock, random: random.fork(), latency: SSD_LATENCY }),
      compute: this.#compute,
      logger: new LogCheck(this.#world, 'log').logger(),
      random: random.fork(),
    };
    const config = {
      ...DEFAULT_LOG_CONFIG,
      segmentBytes: random.pick([2_000, 20_000, 1_000_000]),
      indexIntervalBytes: 200,
    };
    openLogDirectories(
      environment,
      { paths: ['/data'], nodeId: 1, clusterId: null, formatIfBlank: true },
      (error, directories) => {
        if (error !== null) throw error;
        LogManager.open(environment, { directories, configOf: () => config }, (cause, manager) => {
          if (cause !== null || manager === null) throw cause;
          this.#log = manager.create(TOPIC, 0, randomUuid(random));
        });
      },
    );
  }

  /** Appends a batch, or occasionally truncates, and then schedules the next write. */
  #write(): void {
    const { clock } = this.#world;
    const next = (): void =>
      void clock.schedule(clock.monotonicMs() + this.#random.below(4), () =>
        this.#world.guard(() => this.#write()),
      );
    if (this.#failed) return;
    const log = this.#log as PartitionLog;
    if (this.#random.chance(0.1) && log.logEndOffset > log.logStartOffset) this.#truncate(log, next);
    else this.#append(log, next);
  }

  #append(log: PartitionLog, done: () => void): void {
    const random = this.#random;
    const baseOffset = log.logEndOffset;
    const count = random.between(1, 5);
    const identities = Array.from({ length: count }, () => ({ producer: 0, number: this.#nextNumber++ }));
    const records = identities.map((identity) => ({
      key: Buffer.from(recordKey(identity)),
      value: random.bytes(random.below(400)),
      timestampMs: this.#world.clock.wallMs(),
    }));
    const buffer = buildBatch(
      { records, baseOffset, partitionLeaderEpoch: this.#leaderEpoch },
      this.#compute,
    );
    const request = {
      buffer,
      start: 0,
      end: buffer.length,
      leaderEpoch: this.#leaderEpoch,
      origin: 'replica',
      produceVersion: 13,
      nowMs: this.#world.clock.wallMs(),
    } as const;
    log.append(request, (outcome) => {
      this.#world.guard(() =>
        assert(
          outcome.errorCode === ErrorCode.NONE,
          `follower append failed with error ${outcome.errorCode}: ${outcome.errorMessage}`,
        ),
      );
      identities.forEach((identity, i) => this.#currentGeneration.set(baseOffset + i, identity));
      this.#baseOffsets.push(baseOffset);
      done();
    });
  }

  #truncate(log: PartitionLog, done: () => void): void {
    // A leader's truncation offset is always a batch boundary.
    const baseOffsets = this.#baseOffsets.filter((start) => start >= log.logStartOffset);
    if (baseOffsets.length === 0) return done();
    const targetOffset = this.#random.pick(baseOffsets);
    this.#baseOffsets = baseOffsets.filter((start) => start < targetOffset);
    log.truncateTo(targetOffset, (error) => {
      const end = log.logEndOffset;
      this.#world.note(`truncated to ${targetOffset}, log end offset ${end}`);
      this.#world.guard(() =>
        assert(
          error === null && end <= targetOffset,
          `truncation failed or ended above the target offset: ${error?.message ?? end}`,
        ),
      );
      this.#generations.push(new Map([...this.#currentGeneration].filter(([offset]) => offset < end)));
      this.#leaderEpoch++;
      done();
    });
  }

  #serve(): void {
    const network = this.#host(ADDRESS.host);
    network.listen({
      ...ADDRESS,
      limits: connectionLimits(),
      handler: {
        onOpen: (connection) => network.setCredits(connection, 1),
        onFrames: (frames) => {
          for (let i = 0; i < frames.count; i++) this.#world.guard(() => this.#respond(network, frames, i));
        },
        onClose: () => undefined,
        onDrain: () => undefined,
      },
    });
  }

  #respond(network: Network, frames: FrameTable, i: number): void {
    const log = this.#log as PartitionLog;
    const connection = frames.connection(i);
    const offset = Number(frames.buffer(i).readBigInt64BE(frames.start(i)));
    const read = log.read(Math.min(offset, log.logEndOffset), {
      maxBytes: 4_000,
      upperBoundOffset: log.logEndOffset,
      minOneBatch: true,
    });
    // The frame size, followed by the log generation.
    const header = Buffer.alloc(8);
    header.writeInt32BE(4 + read.lengthBytes);
    header.writeInt32BE(this.#generations.length - 1, 4);
    network.send(connection, read.range === null ? [header] : [header, read.range]);
    network.setCredits(connection, 1);
  }

  /** Starts a reader that reads the log in a loop and reconnects when disconnected. */
  #startReader(reader: number): void {
    const { clock } = this.#world;
    const network = this.#host(`reader-${reader}`);
    let offset = 0;
    const connect = (): void => {
      network.connect({
        ...ADDRESS,
        limits: connectionLimits(),
        handler: {
          onOpen: (connection) => sendFetch(network, connection, offset),
          onFrames: (frames) => {
            this.#world.guard(() => {
              offset = this.#checkResponse(reader, frames.retain(0), offset);
            });
            const connection = frames.connection(0);
            clock.schedule(clock.monotonicMs() + this.#random.below(6), () =>
              sendFetch(network, connection, offset),
            );
          },
          onClose: (_connection, reason) => {
            this.#world.note(`reader ${reader} disconnected: ${reason}`);
            clock.schedule(clock.monotonicMs() + 1 + this.#random.below(5), connect);
          },
          onDrain: () => undefined,
        },
      });
    };
    connect();
  }

  /**
   * Checks a response against the log's contents at the time of the read.
   * @returns the next offset to fetch
   */
  #checkResponse(reader: number, frame: Buffer, fetchOffset: number): number {
    const generation = frame.readInt32BE(0);
    const contents = this.#generations[generation] as Generation;
    const fromOffset = Math.min(fetchOffset, endOffsetOf(contents));
    const reportInvalid = (detail: string): void =>
      this.#world.emit({
        kind: 'invalid-read',
        partition: `${TOPIC}-0`,
        detail: `reader ${reader}: ${detail}`,
      });
    const parsed = parseBatches(frame.subarray(4), fromOffset, this.#compute);
    if (parsed.problem !== null) reportInvalid(parsed.problem);
    for (const { offset, record } of parsed.records) {
      const expected = contents.get(offset);
      if (expected === undefined || recordKey(expected) !== recordKey(record)) {
        reportInvalid(
          `offset ${offset} contains ${recordKey(record)}, but the log had ` +
            `${expected === undefined ? 'nothing' : recordKey(expected)} at the time of the read`,
        );
      }
    }
    this.#responsesChecked++;
    this.#world.note(`reader ${reader} received ${parsed.records.length} records at offset ${fromOffset}`);
    // At the log end, start over at a random offset so that reads keep overlapping truncations.
    return parsed.records.length === 0
      ? this.#random.between(0, endOffsetOf(this.#currentGeneration))
      : parsed.nextOffset;
  }

  #host(name: string): Network {
    return this.#internet.host(name);
  }
}

function sendFetch(network: Network, connection: ConnectionId, offset: number): void {
  const request = Buffer.alloc(4 + REQUEST_BYTES);
  request.writeInt32BE(REQUEST_BYTES);
  request.writeBigInt64BE(BigInt(offset), 4);
  network.setCredits(connection, 1);
  network.send(connection, [request]);
}

function endOffsetOf(generation: Generation): number {
  return Math.max(0, ...[...generation.keys()].map((offset) => offset + 1));
}

function connectionLimits(): ConnectionLimits {
  return {
    maxFrameBytes: MAX_FRAME_BYTES,
    budget: { maxBytes: 64 * MAX_FRAME_BYTES, usedBytes: 0 },
  };
}
