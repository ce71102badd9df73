/**
 * Holds the accounts within a memory limit. An evicted account is added to a coarser one, so no traffic is
 * lost: a topic to its client's evicted topics, a client to its principal's evicted clients, and those to the
 * evicted principals.
 *
 * The eviction order is that of the Space-Saving algorithm: a new account is credited with the highest
 * priority evicted so far. Without that, churn could evict a busy newcomer before it overtakes anyone.
 */
import { LumpedTopic } from '../../protocol/extensions/client-traffic.ts';
import { ClientAccount, type ClientIdentity, decay, TopicAccount } from './accounts.ts';

/** Enough for the largest client account and one topic account. */
const HEADROOM_BYTES = 8 * 1024;
/** Accounts are evicted in batches, which amortizes the cost of ranking them. */
const EVICTED_FRACTION = 1 / 8;

export class TrafficTable {
  readonly #clients = new Map<string, ClientAccount>();
  readonly #fullBytes: number;
  #usedBytes = 0;
  #credit = 0;

  constructor(maxBytes: number) {
    this.#fullBytes = maxBytes - HEADROOM_BYTES;
  }

  clients(): Iterable<ClientAccount> {
    return this.#clients.values();
  }

  /** Returns an account, creating it if necessary. Call `ensureCapacity` first. */
  client(identity: ClientIdentity, credit: number = this.#credit): ClientAccount {
    const { kind, principal, clientId } = identity;
    const key = [kind, principal?.length, clientId?.length, principal, clientId].join();
    let client = this.#clients.get(key);
    if (client === undefined) {
      client = new ClientAccount(key, identity);
      client.credit = credit;
      this.#clients.set(key, client);
      this.#usedBytes += client.sizeBytes;
    }
    return client;
  }

  /** Returns an account, creating it if necessary. Call `ensureCapacity` first. */
  topic(client: ClientAccount, name: string, credit: number = this.#credit): TopicAccount {
    let topic = client.topics.get(name);
    if (topic === undefined) {
      topic = new TopicAccount(client, name);
      topic.credit = credit;
      client.topics.set(name, topic);
      this.#usedBytes += topic.sizeBytes;
    }
    return topic;
  }

  /** Opens a new bucket and removes the accounts that have no counts left. */
  rotate(elapsedBuckets: number): void {
    this.#credit = decay(this.#credit, elapsedBuckets);
    for (const client of this.#clients.values()) {
      for (const topic of client.topics.values()) {
        topic.rotate(elapsedBuckets);
        if (topic.weight === 0) this.#removeTopic(topic);
      }
      client.rotate(elapsedBuckets);
      if (client.weight === 0 && client.topics.size === 0) this.#removeClient(client);
    }
  }

  /** Frees enough memory for a client and a topic. Any account may be removed. */
  ensureCapacity(): void {
    if (this.#usedBytes <= this.#fullBytes) return;
    // A batch may only replace accounts with coarser ones, but that can happen to each at most three times.
    while (this.#usedBytes > this.#fullBytes * (1 - EVICTED_FRACTION / 2)) this.#evictBatch();
  }

  #evictBatch(): void {
    const { accounts, priorities } = this.#candidates();
    const sorted = new Float64Array(priorities).sort();
    const count = Math.ceil(accounts.length * EVICTED_FRACTION);
    const cutoff = sorted[count - 1] as number;
    let ties = count - sorted.indexOf(cutoff);
    this.#credit = Math.max(this.#credit, cutoff);
    accounts.forEach((account, i) => {
      const priority = priorities[i] as number;
      if (priority > cutoff || (priority === cutoff && ties-- <= 0) || account.isRemoved) return;
      if (account instanceof ClientAccount) this.#evictClient(account);
      else this.#moveTopic(account, account.client, LumpedTopic.EVICTED);
    });
  }

  /** A client and its busiest topic are one candidate, so that evicting them keeps the topic's name. */
  #candidates(): { accounts: (ClientAccount | TopicAccount)[]; priorities: number[] } {
    const accounts: (ClientAccount | TopicAccount)[] = [];
    const priorities: number[] = [];
    for (const client of this.#clients.values()) {
      let busiest: TopicAccount | null = null;
      for (let topic of client.topics.values()) {
        if (topic.name === LumpedTopic.EVICTED) continue;
        busiest ??= topic;
        if (topic === busiest) continue;
        if (priorityOf(topic) > priorityOf(busiest)) [topic, busiest] = [busiest, topic];
        accounts.push(topic);
        priorities.push(priorityOf(topic));
      }
      if (client.principal === null) continue;
      accounts.push(client);
      priorities.push(Math.max(priorityOf(client), priorityOf(busiest ?? client)));
    }
    return { accounts, priorities };
  }

  #evictClient(client: ClientAccount): void {
    const principal = client.clientId === null ? null : client.principal;
    const coarser = this.client({ kind: client.kind, principal, clientId: null }, client.credit);
    coarser.absorb(client);
    for (const topic of client.topics.values()) this.#moveTopic(topic, coarser, topic.name);
    this.#removeClient(client);
  }

  #moveTopic(topic: TopicAccount, client: ClientAccount, name: string): void {
    this.topic(client, name, topic.credit).absorb(topic);
    this.#removeTopic(topic);
  }

  #removeClient(client: ClientAccount): void {
    this.#clients.delete(client.key);
    this.#usedBytes -= client.sizeBytes;
    client.markRemoved();
  }

  #removeTopic(topic: TopicAccount): void {
    topic.client.topics.delete(topic.name);
    topic.client.lastTopic = null;
    this.#usedBytes -= topic.sizeBytes;
    topic.markRemoved();
  }
}

function priorityOf({ credit, weight }: ClientAccount | TopicAccount): number {
  return credit + weight;
}
