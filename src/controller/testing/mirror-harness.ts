import { assert } from '../../base/assert.ts';
import { errorName } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ConfigResourceType, type ConfigurationsImage } from '../../metadata/configs/configurations-image.ts';
import { MIRRORS_MARKER } from '../../metadata/features/supported-features.ts';
import {
  MIRROR_RESOURCE_TYPE,
  mirrorDefinition,
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../metadata/mirrors/mirror-records.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type {
  MirrorCommand,
  PartitionUpdate,
  TopicAttachment,
  TopicFence,
} from '../../protocol/mirrors/mirror-commands.ts';
import type { MirrorPartitionState, MirrorTopicState } from '../../protocol/mirrors/mirror-state.ts';
import type { ControllerResult } from '../controller-request.ts';
import { ControllerHarness, registration } from './controller-harness.ts';

type Unaddressed<C> = C extends MirrorCommand
  ? Omit<C, 'mirror' | 'salt'> & { mirror?: string; salt?: number }
  : never;

export const MIRROR_FEATURE = { name: MIRRORS_MARKER.name, minSupportedVersion: 0, maxSupportedVersion: 0 };
export const CREATE = {
  type: 'create',
  sourceClusterId: 'source',
  settings: { 'bootstrap.servers': 'source:9092' },
} as const;

/** A controller with one broker. Commands address the mirror `m` by default. */
export class MirrorHarness extends ControllerHarness {
  /** The error message of the last command. */
  message = '';
  /** Called after each part of a command has been committed. */
  onPart: (part: ControllerResult<unknown>) => void = () => undefined;

  constructor(configs: Readonly<Record<string, string>> = {}) {
    super(configs);
    const request = registration(1);
    this.send(ApiKey.BROKER_REGISTRATION, { ...request, features: [...request.features, MIRROR_FEATURE] });
    this.heartbeat(1);
  }

  /** Creates the mirror, and attaches topics with two partitions. */
  static with(...topics: string[]): MirrorHarness {
    const harness = new MirrorHarness();
    assert(harness.run(CREATE) === 'NONE', harness.message);
    for (const topic of topics) assert(harness.attach(topic) === 'NONE', harness.message);
    return harness;
  }

  get configs(): ConfigurationsImage {
    return this.controller.image.configs;
  }

  get mirrorResources(): string[] {
    return [...this.configs.resources.keys()].filter((key) => key.startsWith(`${MIRROR_RESOURCE_TYPE}:`));
  }

  /** Returns the name of the error code. Asserts that a retry succeeds without a change. */
  run(command: Unaddressed<MirrorCommand>): string {
    const { mirror = 'm' } = command;
    const json = JSON.stringify({ mirror, salt: mirrorDefinition(this.configs, mirror)?.salt, ...command });
    const outcome = this.runJson(json);
    const { length } = this.log;
    assert(this.runJson(json) === outcome && this.log.length === length, `${command.type} is not idempotent`);
    return outcome;
  }

  runJson(json: string): string {
    const body = { brokerId: -1, brokerEpoch: -1, directories: [], mirrorCommand: Buffer.from(json) };
    for (;;) {
      const part = this.controller.handle(
        { apiKey: ApiKey.ASSIGN_REPLICAS_TO_DIRS, apiVersion: 0, body },
        this.nowMs,
      );
      this.append(part.records);
      this.onPart(part);
      this.message = part.response.mirrorResult?.errorMessage ?? '';
      if (part.isPartial !== true) return errorName(part.response.mirrorResult?.errorCode ?? -1);
    }
  }

  attach(topic: string, options: Partial<TopicAttachment> & { mirror?: string; salt?: number } = {}): string {
    return this.run({
      type: 'attach-topic',
      topic,
      sourceTopicId: ZERO_UUID,
      partitionCount: 2,
      replicationFactor: -1,
      configs: {},
      sourceDeleteRetentionMs: null,
      adoption: null,
      ...options,
    });
  }

  /** Builds the next update that the partition's leader could send. */
  update(topic: string, partition: number, change: Partial<MirrorPartitionState>): PartitionUpdate {
    const current = this.partitionState(topic, partition);
    const leaderEpoch = this.controller.image.topics.byName(topic)?.partition(partition)?.leaderEpoch ?? 0;
    return {
      ...this.fence(topic),
      partition,
      leaderEpoch,
      state: { ...current, version: current.version + 1, ...change },
    };
  }

  report(...updates: PartitionUpdate[]): string {
    return this.run({ type: 'update-partitions', updates });
  }

  seal(topic: string, openTransactionCount = 0): void {
    for (const partition of [0, 1]) {
      const { generation, leaderEpoch } = this.update(topic, partition, {});
      const seal = {
        generation,
        leaderEpoch,
        origin: { leaderEpoch, endOffset: 5 },
        endOffset: 5,
        sourceEndOffset: 5,
        openTransactions: [],
        openTransactionCount,
      };
      this.report(this.update(topic, partition, { seal }));
    }
  }

  fence(topic: string): TopicFence {
    const topicId = this.controller.image.topics.byName(topic)?.id ?? ZERO_UUID;
    return { topic, topicId, generation: this.topicState(topic)?.generation ?? 0 };
  }

  topicState(topic: string): MirrorTopicState | null {
    return mirrorTopicState(this.configs, 'm', topic);
  }

  partitionState(topic: string, partition: number): MirrorPartitionState {
    return parsePartitionState(mirrorEntries(this.configs, 'm', topic).get(String(partition)));
  }

  topicConfigs(topic: string): Record<string, string> {
    return Object.fromEntries(this.configs.of(ConfigResourceType.TOPIC, topic));
  }
}
