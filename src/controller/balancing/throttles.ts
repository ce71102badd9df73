/**
 * Sets Kafka's replication throttles (KIP-73) together with a reassignment, and reverts them when it ends.
 * A journal, stored like the owned moves, has up to two entries per config:
 *
 * | name                            | value                                   |
 * | ------------------------------- | --------------------------------------- |
 * | `OWNER/TYPE/RESOURCE/CONFIG`    | what the controller set for this owner  |
 * | `original/TYPE/RESOURCE/CONFIG` | what it replaced, if the config was set |
 *
 * A config that differs from its journal entry has been altered by a client, and is no longer reverted.
 */
import type { Steps } from '../../base/steps.ts';
import { type ConfigEntries, ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  formatThrottledReplicas,
  type ReplicaMove,
  THROTTLED_RATE_CONFIGS,
  THROTTLED_REPLICAS_CONFIGS,
} from '../../placement/throttle-configs.ts';
import type { ControllerContext } from '../controller-context.ts';
import { isReassigning } from '../partitions/reassignment.ts';
import { clusterDefaults } from './broker-lists.ts';
import { hasOperatorReassignment } from './owned-moves.ts';

const { BROKER, TOPIC } = ConfigResourceType;
const JOURNAL_RESOURCE = '-2';
/** Keeps a batch within its size limit even if every value has the maximum length. */
const ENTRIES_PER_BATCH = 128;
/** Spaces the sweeps of a large journal. */
const SWEEP_PAUSE_MS_PER_ENTRY = 0.2;

/** Only an operator's throttle overrides one that is already set. */
const OWNERS = ['operator', 'balancer'] as const;
export type Owner = (typeof OWNERS)[number];

/** Returns the records that throttle moves. They must be in the same batch as the moves. */
export function* throttleRecords(
  image: MetadataImage,
  moves: readonly ReplicaMove[],
  owner: Owner,
  bytesPerSecond: number,
): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  for (const [topic, ofTopic] of Map.groupBy(moves, (move) => move.topic)) {
    const isStillMoving = (pair: string): boolean => {
      const partition = image.topics.byName(topic)?.partition(Number.parseInt(pair, 10));
      return pair === '*' || (partition !== undefined && isReassigning(partition));
    };
    for (const [i, name] of THROTTLED_REPLICAS_CONFIGS.entries()) {
      const config = new ThrottleConfig(image, `${TOPIC}/${topic}/${name}`);
      if (owner === 'balancer' && config.owner === null && config.value) continue;
      // Finished moves are dropped, because the traffic of listed replicas counts toward the rate.
      const kept = [...pairsOf(config.original), ...pairsOf(config.value).filter(isStillMoving)];
      records.push(...config.set(owner, formatThrottledReplicas(ofTopic, i === 0 ? 'from' : 'to', kept)));
    }
    yield;
  }
  for (const id of new Set(moves.flatMap(({ from, to }) => [...from, ...to])))
    for (const name of THROTTLED_RATE_CONFIGS) {
      const config = new ThrottleConfig(image, `${BROKER}/${id}/${name}`);
      if (owner === 'operator' || (config.value === null && !clusterDefaults(image).has(name)))
        records.push(...config.set(owner, String(bytesPerSecond)));
    }
  return records;
}

/** Reverts the throttles that are no longer needed, and applies a new rate to the balancer's. */
export class ThrottleSweeper {
  readonly #context: ControllerContext;
  /** The journal entries that remain in the current sweep; null between sweeps. */
  #remaining: Iterator<string> | null = null;
  /** As of the start of the last sweep. */
  #swept: Pick<MetadataImage, 'topics' | 'configs'> | null = null;
  #nextSweepMs = 0;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Called on activation, because the records of the last sweep may have been rolled back. */
  restart(): void {
    this.#swept = this.#remaining = null;
  }

  nextDeadlineMs(): number {
    const { image } = this.#context.state;
    const isSwept = this.#swept?.topics === image.topics && this.#swept.configs === image.configs;
    if (journalOf(image).size === 0) this.restart();
    else if (this.#remaining !== null || !isSwept) return this.#nextSweepMs;
    return Infinity;
  }

  /** Returns the next batch of records, which must be atomic and may be empty, or null if none is due. */
  run(nowMs: number): MetadataRecord[] | null {
    if (this.nextDeadlineMs() > nowMs) return null;
    const { image } = this.#context.state;
    if (this.#remaining === null) {
      this.#remaining = journalOf(image).keys();
      this.#swept = image;
    }
    const records: MetadataRecord[] = [];
    for (let i = 0; i < ENTRIES_PER_BATCH; i++) {
      const { done, value: entry } = this.#remaining.next() as IteratorResult<string, undefined>;
      if (done === true) {
        this.#remaining = null;
        this.#nextSweepMs = nowMs + Math.floor(journalOf(image).size * SWEEP_PAUSE_MS_PER_ENTRY);
        break;
      }
      if (!entry.startsWith('original/'))
        records.push(...this.#sweep(new ThrottleConfig(image, entry.slice(entry.indexOf('/') + 1))));
    }
    return records;
  }

  #sweep(config: ThrottleConfig): MetadataRecord[] {
    const { state, configRules } = this.#context;
    if (config.owner === null) return config.revert();
    if (config.resourceType === TOPIC) {
      const topic = state.image.topics.byName(config.resourceName);
      return topic !== undefined && state.index.hasReassignmentIn(topic.id) ? [] : config.revert();
    }
    if (config.owner === 'operator' && hasOperatorReassignment(state)) return [];
    if (config.original !== null || clusterDefaults(state.image).has(config.name)) return config.revert();
    // An operator may have set the very same rate, so it stays until every reassignment has ended. The
    // balancer also inherits the rates of an operator's reassignment, which may have replaced its own.
    const { bytesPerSecond } = configRules.balancer(state.image.configs);
    return state.index.hasReassignments && bytesPerSecond !== null
      ? config.set('balancer', String(bytesPerSecond))
      : config.revert();
  }
}

/** One throttle config and its journal entries. */
class ThrottleConfig {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly name: string;
  readonly value: string | null;
  /** Null unless the controller set the current value. */
  readonly owner: Owner | null;
  /** The last value that a client set. */
  readonly original: string | null;
  readonly #path: string;
  readonly #journal: ConfigEntries;

  /** @param path `TYPE/RESOURCE/CONFIG` */
  constructor(image: MetadataImage, path: string) {
    const [type, resourceName, name] = path.split('/') as [string, string, string];
    this.resourceType = Number(type);
    this.resourceName = resourceName;
    this.name = name;
    this.#path = path;
    this.#journal = journalOf(image);
    this.value = image.configs.of(this.resourceType, resourceName).get(name) ?? null;
    this.owner = OWNERS.find((owner) => this.#journal.get(`${owner}/${path}`) === this.value) ?? null;
    this.original = this.owner === null ? this.value : (this.#journal.get(`original/${path}`) ?? null);
  }

  set(owner: Owner, value: string): MetadataRecord[] {
    return this.#records(value, { [owner]: value, original: this.original });
  }

  revert(): MetadataRecord[] {
    return this.#records(this.original, {});
  }

  #records(value: string | null, entries: Readonly<Record<string, string | null>>): MetadataRecord[] {
    const { resourceType, resourceName } = this;
    const changes = value === this.value ? [] : [{ resourceType, resourceName, name: this.name, value }];
    for (const kind of [...OWNERS, 'original']) {
      const [name, entry] = [`${kind}/${this.#path}`, entries[kind] ?? null];
      if (entry !== (this.#journal.get(name) ?? null))
        changes.push({ resourceType: BROKER, resourceName: JOURNAL_RESOURCE, name, value: entry });
    }
    return changes.map((change) => metadataRecord('ConfigRecord', change));
  }
}

function journalOf({ configs }: MetadataImage): ConfigEntries {
  return configs.of(BROKER, JOURNAL_RESOURCE);
}

function pairsOf(list: string | null): string[] {
  return list?.match(/[^,\s]+/g) ?? [];
}
