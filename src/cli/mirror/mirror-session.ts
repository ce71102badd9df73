import { BrokerError } from '../../base/broker-error.ts';
import { describeMirrors } from '../../client/admin/mirror-admin.ts';
import type { MirrorDescription, MirrorTopicDescription } from '../../protocol/mirrors/mirror-status.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import type { Session } from '../session.ts';
import { sleep } from '../../io/sleep.ts';

export interface TopicFlags extends ConnectionFlags {
  /** Comma-separated names. */
  readonly topic?: string;
}

const MIN_POLL_MS = 100;
const MAX_POLL_MS = 2_000;

/** Returns null for all topics. An empty value, as from an unset shell variable, must not select them. */
export function parseTopics({ topic }: TopicFlags): string[] | null {
  if (topic === undefined) return null;
  const names = topic.split(',').map((name) => name.trim());
  if (names.includes('')) throw new UsageError('invalid --topic: expected a topic name');
  return [...new Set(names)];
}

export async function describeMirror({ admin }: Session, name: string): Promise<MirrorDescription> {
  const [mirror] = await describeMirrors(admin, name);
  if (mirror === undefined) throw new BrokerError('UNKNOWN_MIRROR', `mirror ${name} does not exist`);
  return mirror;
}

export function selectTopics(
  mirror: MirrorDescription,
  names: readonly string[] | null,
): MirrorTopicDescription[] {
  const selected = new Set(names);
  return mirror.topics.filter(({ name }) => names === null || selected.has(name));
}

export function unverifiedTopics(topics: readonly MirrorTopicDescription[]): string[] {
  return topics
    .filter(({ partitions }) => partitions.some(({ unverifiedMs }) => unverifiedMs !== null))
    .map(({ name }) => name);
}

/** Paces a loop that `--timeout` limits. */
export class Poller {
  readonly #session: Session;
  readonly #startMs: number;

  constructor(session: Session) {
    this.#session = session;
    this.#startMs = session.ports.clock.monotonicMs();
  }

  get elapsedMs(): number {
    return this.#session.ports.clock.monotonicMs() - this.#startMs;
  }

  /** Waits for the next attempt, or returns false after the timeout. */
  async next(): Promise<boolean> {
    const { clock } = this.#session.ports;
    const remainingMs = this.#session.timeoutMs - this.elapsedMs;
    if (remainingMs <= 0) return false;
    const delayMs = Math.min(remainingMs, MAX_POLL_MS, MIN_POLL_MS + this.elapsedMs / 10);
    await sleep(clock, delayMs);
    return true;
  }
}
