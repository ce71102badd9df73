import assert from 'node:assert/strict';
import { errorName } from '../../../../src/base/errors.ts';
import { RawConnection } from '../../../harness/clients/raw-connection.ts';
import { type AnyCall, type Fields, TableMember } from '../../../harness/tables/table-member.ts';

export interface Endpoint {
  readonly port: number;
  /** Topic IDs by name. */
  readonly topicIds: ReadonlyMap<string, string>;
}

export interface Request {
  readonly call: AnyCall;
  readonly version: number;
  readonly body: Fields;
  readonly clientId?: string;
  /** Removes what may differ between the brokers from a response. */
  readonly normalize?: (response: Fields) => Fields;
}

/** Translates between the names that a sequence uses and the IDs that one broker generated. */
export class BrokerView {
  readonly #port: number;
  readonly #ids = new Map<string, string>();
  readonly #names = new Map<string, string>();
  /** A parked request blocks its connection, so there may be several. */
  readonly #idle = new Set<RawConnection>();
  readonly #connections: RawConnection[] = [];

  constructor({ port, topicIds }: Endpoint) {
    this.#port = port;
    for (const [name, id] of topicIds) this.alias(topicIdOf(name), id);
  }

  alias(name: string, id: string): void {
    this.#ids.set(name, id);
    this.#names.set(id, name);
  }

  /** Returns the response with the broker's own IDs. */
  async send({ call, version, body, clientId = 'client' }: Request): Promise<Fields> {
    let [connection] = this.#idle;
    if (connection === undefined) {
      connection = await RawConnection.open(this.#port);
      this.#connections.push(connection);
    }
    this.#idle.delete(connection);
    const response = await new TableMember(clientId, null, connection).request(
      call,
      version,
      translate(body, this.#ids) as Fields,
    );
    this.#idle.add(connection);
    return response;
  }

  withNames(response: Fields): Fields {
    return translate(response, this.#names) as Fields;
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}

/** One group that exists on both brokers and receives the same requests. */
export class GroupPair {
  readonly groupId: string;
  readonly views: readonly [kafka: BrokerView, odradek: BrokerView];
  /** The requests so far and Kafka's responses, for failure messages. */
  readonly history: string[] = [];
  /** The error names and group states that Kafka has returned. */
  readonly outcomes = new Set<string>();

  constructor(groupId: string, kafka: Endpoint, odradek: Endpoint) {
    this.groupId = groupId;
    this.views = [new BrokerView(kafka), new BrokerView(odradek)];
  }

  /** Sends a request to both brokers and returns their common response. */
  async request<R>(label: string, request: Request): Promise<R> {
    return this.compare(label, request, await Promise.all(this.views.map((view) => view.send(request)))) as R;
  }

  /** @param responses in the order of `views` */
  compare(
    label: string,
    { body, normalize = (response) => response }: Request,
    responses: readonly Fields[],
  ): Fields {
    const [expected = {}, actual] = this.views.map((view, i) =>
      normalize(view.withNames(responses[i] ?? {})),
    );
    const text = format(expected);
    this.history.push(`${label} ${format(body)}\n  ${text}`);
    for (const [, outcome = ''] of text.matchAll(/(?:errorCode|groupState):"(\w+)"/g))
      this.outcomes.add(outcome);
    assert.ok(format(actual) === text, `${label} differs\nKafka   ${text}\nOdradek ${format(actual)}`);
    return expected;
  }

  close(): void {
    for (const view of this.views) view.close();
  }
}

/** The placeholder for a topic's ID in requests and responses. */
export function topicIdOf(name: string): string {
  return `#${name}`;
}

/** Replaces strings, and sorts lists because their order is unspecified. */
function translate(value: unknown, replacements: ReadonlyMap<string, string>): unknown {
  if (typeof value === 'string') return replacements.get(value) ?? value;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value))
    return value
      .map((item) => translate(item, replacements))
      .sort((a, b) => (format(a) < format(b) ? -1 : 1));
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, translate(item, replacements)]));
}

/** Omits error messages. */
function format(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Uint8Array) return `0x${Buffer.from(value).toString('hex')}`;
  if (Array.isArray(value)) return `[${value.map(format).sort().join(',')}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  const entries = Object.entries(value).filter(([key]) => key !== 'errorMessage');
  return `{${entries.map(([key, item]) => `${key}:${format(key === 'errorCode' ? errorName(item as number) : item)}`).join(',')}}`;
}
