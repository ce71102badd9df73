import { limitRepeats, type RepeatLimiter } from '../base/repeat-limiter.ts';
import { createMemoryBudget } from '../base/memory-budget.ts';
import { KeyedQueue } from '../io/keyed-queue.ts';
import { BlockBudget } from '../records/block-budget.ts';
import { AppendGate } from './append/append-gate.ts';
import { ValidatorPool } from './append/validator-pool.ts';
import { BatchPositionCache } from './read/batch-position-cache.ts';
import { BatchScanner } from './segment/batch-scanner.ts';
import { FlushTimer } from './flush/flush-timer.ts';
import type { CorruptionListener } from './repair/corruption-report.ts';
import { IndexMemory } from './index/index-memory.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { LogFailureListener } from './log-failure.ts';
import { TaskQuarantine } from './log-tasks.ts';
import type { ProducerExpiration } from './producer/producer-state-manager.ts';
import { VerificationQueue } from './repair/verification-queue.ts';
import { ProducerMemory } from './producer/producer-memory.ts';
import { IdleSweeper } from './idle-sweeper.ts';

/** The ports, buffers, caches and timers that all logs of a `LogManager` share. */
export interface LogResources {
  readonly environment: LogEnvironment;
  readonly gate: AppendGate;
  readonly flushTimer: FlushTimer;
  readonly indexMemory: IndexMemory;
  readonly sweeper: IdleSweeper;
  readonly validation: ValidatorPool;
  /** A shared scanner, to be used only for lookups that complete without yielding. */
  readonly scanner: BatchScanner;
  readonly positionCache: BatchPositionCache;
  /** Rate-limits the messages that every request may trigger while a disk is failing or full. */
  readonly failureLimiter: RepeatLimiter;
  readonly producerExpiration: ProducerExpiration;
  readonly producerMemory: ProducerMemory;
  /**
   * Whether every assigned replica of the partition is known to be in sync. If not, the cleaner keeps
   * tombstones and transaction markers.
   */
  isFullyReplicated: (topic: string, partition: number) => boolean;
  /** See `LogManager.beginShutdown`. */
  isShuttingDown: boolean;
  /** Notified when corruption is found in any log. */
  readonly corruption: { listener: CorruptionListener | null };
  readonly verifications: VerificationQueue;
  /** Truncations copy one segment at a time per log directory, which bounds the space that they need. */
  readonly prefixCopies: KeyedQueue;
  readonly quarantine: TaskQuarantine;
  /** Notified of every `LogFailure`. */
  readonly logFailure: { listener: LogFailureListener | null };
}

/** Kafka's default of `producer.id.expiration.ms`. */
const PRODUCER_ID_EXPIRATION_MS = 86_400_000;
/** Size of a scanner's read buffer. Larger batches need a separate buffer to be read in full. */
export const CHUNK_BYTES = 256 * 1024;

/** Rate limit for identical request failure messages. */
const FAILURE_LOG_LIMIT = { maxPerInterval: 10, intervalMs: 10_000 };

export function createLogResources(
  environment: LogEnvironment,
  producerIdExpirationMs = PRODUCER_ID_EXPIRATION_MS,
  maxIndexBytes?: number,
): LogResources {
  const { memory = createMemoryBudget() } = environment;
  const indexMemory = new IndexMemory(maxIndexBytes ?? memory.indexes.limitBytes);
  const blockBudget = new BlockBudget(memory.decompression.limitBytes);
  memory.indexes.track(() => indexMemory.usedBytes);
  memory.decompression.track(() => blockBudget.usedBytes);
  return {
    environment,
    gate: new AppendGate(),
    flushTimer: new FlushTimer(environment.clock),
    indexMemory,
    sweeper: new IdleSweeper(),
    validation: new ValidatorPool({
      compute: environment.compute,
      budget: blockBudget,
      defer: (callback) => environment.clock.defer(callback),
    }),
    scanner: newScanner(),
    positionCache: new BatchPositionCache(),
    failureLimiter: limitRepeats(environment.logger, {
      ...FAILURE_LOG_LIMIT,
      monotonicMs: () => environment.clock.monotonicMs(),
    }),
    producerExpiration: { afterMs: producerIdExpirationMs },
    producerMemory: new ProducerMemory(memory.producers, environment.clock),
    isFullyReplicated: () => true,
    isShuttingDown: false,
    corruption: { listener: null },
    verifications: new VerificationQueue(environment.clock),
    prefixCopies: new KeyedQueue(),
    quarantine: new TaskQuarantine(),
    logFailure: { listener: null },
  };
}

/** Creates a scanner with a private buffer, for work that yields between batches. */
export function newScanner(): BatchScanner {
  return new BatchScanner(Buffer.allocUnsafe(CHUNK_BYTES));
}
