import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { Call } from '../../src/client/call.ts';
import { FIND_COORDINATOR, OFFSET_COMMIT, OFFSET_FETCH } from '../../src/client/group-apis.ts';
import type { OffsetFetchResponse } from '../../src/protocol/messages/offset-fetch.ts';
import { RawConnection } from './raw-connection.ts';
import { eventually, sleep } from './wait.ts';

/** Time allowed for the effects of a request to reach the log. */
const SETTLE_MS = 200;
/** A request without a response after this long is considered parked, unless the coordinator is busy. */
const PARKED_AFTER_MS = 2_500;
/** Grace period for a response that is still in flight when the barrier completes. */
const LATE_MS = 300;
const ANSWER_TIMEOUT_MS = 60_000;
/** Matches a broker-generated member ID: a client or instance ID followed by a UUID. */
const MADE_ID = /"([\w ]*)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"/g;

/** The body of any request or response. */
export type Fields = Readonly<Record<string, unknown>>;
export type AnyCall = Call<object, object>;

type Asked = readonly [call: AnyCall, version: number, body: Fields];
/** The request under test and the name of its sender. */
export type ProbeRequest = readonly [sender: string, ...Asked];

/** A current or prospective group member with a dedicated connection. */
export class TableMember {
  readonly name: string;
  readonly instanceId: string | null;
  readonly #connection: RawConnection;
  /** Empty until the broker assigns one. */
  memberId = '';

  constructor(name: string, instanceId: string | null, connection: RawConnection) {
    this.name = name;
    this.instanceId = instanceId;
    this.#connection = connection;
  }

  /**
   * Sends a request and returns the response.
   * @throws Error on timeout.
   */
  async ask(call: AnyCall, version: number, body: Fields): Promise<Fields> {
    this.#send(call, version, body);
    return await this.#answer(call, version, ANSWER_TIMEOUT_MS);
  }

  /**
   * Sends a request and returns the response, or null if the coordinator parks the request.
   * @param barrier resolves when the coordinator has processed all earlier requests.
   */
  async askOrPark([call, version, body]: Asked, pass: () => Promise<void>): Promise<Fields | null> {
    this.#send(call, version, body);
    for (const timeoutMs of [PARKED_AFTER_MS, LATE_MS, LATE_MS]) {
      try {
        return await this.#answer(call, version, timeoutMs);
      } catch (error) {
        if (this.#connection.closed) throw error;
      }
      await pass();
    }
    return null;
  }

  #send(call: AnyCall, version: number, body: Fields): void {
    this.#connection.write(Buffer.concat(call.encode(version, 1, this.name, body) as Buffer[]));
  }

  async #answer(call: AnyCall, version: number, timeoutMs: number): Promise<Fields> {
    const frame = await this.#connection.readFrame(timeoutMs);
    return call.decode(version, frame, 0, frame.length) as Fields;
  }

  close(): void {
    this.#connection.close();
  }
}

/** The group of one table case, and its members by name. */
export abstract class TableGroup<M extends TableMember> {
  readonly groupId: string;
  readonly members = new Map<string, M>();
  readonly #port: number;
  #passer: TableMember | null = null;

  constructor(port: number, groupId: string) {
    this.#port = port;
    this.groupId = groupId;
  }

  /** Returns the named member, connecting it on first use. */
  async member(name: string, instanceId: string | null = null): Promise<M> {
    const known = this.members.get(name);
    if (known !== undefined) return known;
    const member = this.newMember(name, instanceId, await RawConnection.open(this.#port));
    this.members.set(name, member);
    return member;
  }

  protected abstract newMember(name: string, instanceId: string | null, connection: RawConnection): M;

  /**
   * Sends the request under test and waits for its effects. Returns the response, or null if the request is
   * parked.
   */
  async probe([sender, ...asked]: ProbeRequest): Promise<Fields | null> {
    const answer = await (await this.member(sender)).askOrPark(asked, () => this.#pass());
    await sleep(SETTLE_MS);
    await this.#pass();
    return answer;
  }

  /**
   * Commits an offset for a separate group. All groups share one coordinator partition, which processes
   * requests in order, so all earlier writes are in the log when this commit completes.
   */
  async #pass(): Promise<void> {
    this.#passer ??= new TableMember('passer', null, await RawConnection.open(this.#port));
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
    const topics = [{ name: 'other', partitions }];
    const body = { groupId: 'passed', generationIdOrMemberEpoch: -1, memberId: '', topics };
    await this.#passer.ask(OFFSET_COMMIT, 9, body);
  }

  /** Closes all connections. */
  close(): void {
    for (const member of this.members.values()) member.close();
    this.#passer?.close();
  }
}

/** Formats a response for comparison between brokers, replacing member IDs with member names. */
export function tellAnswer(answer: Fields | null, groupId: string, members: readonly TableMember[]): string {
  if (answer === null) return '"parked"';
  let text = JSON.stringify(answer, (key, value: unknown) => plain(key, value));
  for (const { name, memberId } of members) {
    if (memberId !== '') text = text.replaceAll(JSON.stringify(memberId), JSON.stringify(name));
  }
  return text.replaceAll(groupId, 'g').replaceAll(MADE_ID, '"new id for $1"');
}

/** A JSON replacer that prints bytes as text and errors by name, and sorts the members. */
function plain(key: string, value: unknown): unknown {
  if (key === 'errorCode') return errorName(value as number);
  if (key === 'errorMessage') return undefined;
  if (key === 'members' && Array.isArray(value)) {
    return value
      .map((member: Fields) => JSON.stringify(member))
      .sort()
      .map((text) => JSON.parse(text) as unknown);
  }
  if (typeof value === 'object' && value !== null && (value as Fields)['type'] === 'Buffer') {
    return Buffer.from((value as { readonly data: number[] }).data)
      .toString('latin1')
      .replaceAll(/[^\w]/g, '');
  }
  return value;
}

/** Resolves when the broker's group coordinator is ready. */
export async function groupsAreCoordinated(port: number): Promise<void> {
  const member = new TableMember('first', null, await RawConnection.open(port));
  const isCoordinated = async (): Promise<boolean> => {
    const key = { keyType: 0, coordinatorKeys: ['first'] };
    await member.ask(FIND_COORDINATOR, 4, key);
    const answer = await member.ask(OFFSET_FETCH, 9, { groups: [{ groupId: 'first', topics: null }] });
    const [group] = (answer?.['groups'] ?? []) as OffsetFetchResponse['groups'];
    return group?.errorCode === ErrorCode.NONE;
  };
  await eventually('the group coordinator is ready', isCoordinated, { timeoutMs: 60_000 });
  member.close();
}
