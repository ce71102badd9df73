import { DeleterActor } from '../actors/deleter.ts';
import type { ActorPorts } from '../actors/actor-client.ts';
import { ProducerActor } from '../actors/producer.ts';
import { ReaderActor } from '../actors/reader.ts';
import type { TopicInfo } from '../actors/topic-info.ts';
import type { Scenario, TopicPlan } from './scenario.ts';
import type { World } from '../core/world.ts';

/** Producer numbers reserved per topic incarnation; more than any scenario uses. */
export const PRODUCERS_PER_INCARNATION = 1_000;

/**
 * A topic and the actors that use it. The topic may be deleted and recreated with the same name and new
 * actors.
 *
 * State transitions: creating ──ID known──▶ active ──deletion requested──▶ deleting ──deleted──▶ creating
 */
export class SimulatedTopic {
  readonly plan: TopicPlan;
  state: 'creating' | 'active' | 'deleting' = 'creating';
  producers: ProducerActor[] = [];
  readers: ReaderActor[] = [];
  deleters: DeleterActor[] = [];
  readonly #world: World;
  readonly #scenario: Scenario;
  readonly #portsFor: (host: string) => ActorPorts;
  #incarnation = 0;
  #isDraining = false;

  constructor(plan: TopicPlan, world: World, scenario: Scenario, portsFor: (host: string) => ActorPorts) {
    this.plan = plan;
    this.#world = world;
    this.#scenario = scenario;
    this.#portsFor = portsFor;
  }

  /** The topic's name in events. */
  get label(): string {
    return this.#incarnation === 0 ? this.plan.name : `${this.plan.name}#${this.#incarnation}`;
  }

  /** Whether the topic exists and all its producers have finished. */
  get drained(): boolean {
    return this.state === 'active' && this.producers.every(({ drained }) => drained);
  }

  /** Starts the actors once the topic exists. */
  onCreated(topicId: string): void {
    this.state = 'active';
    const { name, durable } = this.plan;
    const info = { durable, topicId, label: this.label };
    const baseId = this.#incarnation * PRODUCERS_PER_INCARNATION;
    for (const plan of this.#scenario.producers.filter((producer) => producer.topic === name)) {
      const id = baseId + plan.id;
      const ports = this.#portsFor(`producer-${id}`);
      this.producers.push(new ProducerActor({ ...plan, id }, this.#world, ports, info));
    }
    for (const plan of this.#scenario.readers.filter((reader) => reader.topic === name)) {
      const ports = this.#portsFor(`reader-${baseId + plan.id}`);
      this.readers.push(new ReaderActor(plan, this.#world, ports, info));
    }
    if (this.#isDraining) this.drain();
    else this.#createDeleters(info);
    for (const actor of this.#actors) actor.start();
  }

  #createDeleters(info: TopicInfo): void {
    const { name, partitions, deleteRecordsEveryMs } = this.plan;
    if (deleteRecordsEveryMs === 0) return;
    for (let partition = 0; partition < partitions; partition++) {
      const ports = this.#portsFor(`deleter-${info.label}-${partition}`);
      const plan = { topic: name, partition, intervalMs: deleteRecordsEveryMs };
      this.deleters.push(new DeleterActor(plan, this.#world, ports, info));
    }
  }

  get #actors(): readonly { start(): void; stop(): void }[] {
    return [...this.producers, ...this.readers, ...this.deleters];
  }

  /** Stops the actors. The next `onCreated` call starts a new incarnation. */
  onDeleted(): void {
    this.stopActors();
    this.state = 'creating';
    this.#incarnation++;
    this.#world.note(`${this.plan.name} deleted`);
  }

  /** Stops producing new batches and deleting records, in this and all later incarnations. */
  drain(): void {
    this.#isDraining = true;
    for (const producer of this.producers) producer.drain();
    this.stopDeleting();
  }

  stopDeleting(): void {
    for (const deleter of this.deleters) deleter.stop();
    this.deleters = [];
  }

  /** Stops all actors without waiting for their pending requests. */
  stopActors(): void {
    for (const actor of this.#actors) actor.stop();
    this.producers = [];
    this.readers = [];
    this.deleters = [];
  }
}
