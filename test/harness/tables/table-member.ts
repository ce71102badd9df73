import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import type { Call } from '../../../src/client/call.ts';
import { FIND_COORDINATOR, OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/client/group-apis.ts';
import type { OffsetFetchResponse } from '../../../src/protocol/messages/offset-fetch.ts';
import { RawConnection } from '../clients/raw-connection.ts';
import { eventually, sleep } from '../wait.ts';

/** Time allowed for the effects of a request to reach the log. */
const SETTLE_MS = 200;
/**
 * How long to wait for a response before checking whether the request is parked, that is, held by the
 * coordinator until other members act.
 */
const PARKED_AFTER_MS = 2_500;
/** How long to wait for a response that may still be in flight when a barrier completes. */
const GRACE_MS = 300;
const RESPONSE_TIMEOUT_MS = 60_000;
/** Matches a broker-generated member ID: a client or instance ID followed by a UUID. */
const GENERATED_MEMBER_ID = /"([\w ]*)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"/g;

/** The body of any request or response. */
export type Fields = Readonly<Record<string, unknown>>;
export type AnyCall = Call<object, object>;

type ApiRequest = readonly [call: AnyCall, version: number, body: Fields];
/** The request under test and the name of its sender. */
export type ProbeRequest = readonly [sender: string, ...ApiRequest];

/** A current or prospective group member with a dedicated connection. */
export class TableMember {
  readonly name: string;
  readonly instanceId: string | null;
  readonly #connection: RawConnection;
  /** The broker assigns the ID in the classic protocol, so it is empty until the member joins. */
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
  async request(call: AnyCall, version: number, body: Fields): Promise<Fields> {
    this.#send(call, version, body);
    return await this.#readResponse(call, version, RESPONSE_TIMEOUT_MS);
  }

  /**
   * Sends a request and returns the response, or null if the coordinator parks the request.
   * @param barrier resolves when the coordinator has processed all earlier requests.
   */
  async requestOrPark(
    [call, version, body]: ApiRequest,
    barrier: () => Promise<void>,
  ): Promise<Fields | null> {
    this.#send(call, version, body);
    for (const timeoutMs of [PARKED_AFTER_MS, GRACE_MS, GRACE_MS]) {
      try {
        return await this.#readResponse(call, version, timeoutMs);
      } catch (error) {
        if (this.#connection.closed) throw error;
      }
      await barrier();
    }
    return null;
  }

  #send(call: AnyCall, version: number, body: Fields): void {
    this.#connection.write(Buffer.concat(call.encode(version, 1, this.name, body) as Buffer[]));
  }

  async #readResponse(call: AnyCall, version: number, timeoutMs: number): Promise<Fields> {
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
  #barrierMember: TableMember | null = null;

  constructor(port: number, groupId: string) {
    this.#port = port;
    this.groupId = groupId;
  }

  /** Returns the named member, connecting it on first use. */
  async member(name: string, instanceId: string | null = null): Promise<M> {
    const existing = this.members.get(name);
    if (existing !== undefined) return existing;
    const member = this.newMember(name, instanceId, await RawConnection.open(this.#port));
    this.members.set(name, member);
    return member;
  }

  protected abstract newMember(name: string, instanceId: string | null, connection: RawConnection): M;

  /**
   * Sends the request under test and waits for its effects. Returns the response, or null if the request is
   * parked.
   */
  async probe([sender, ...request]: ProbeRequest): Promise<Fields | null> {
    const response = await (await this.member(sender)).requestOrPark(request, () => this.#barrier());
    await sleep(SETTLE_MS);
    await this.#barrier();
    return response;
  }

  /**
   * Commits an offset for a separate group. All groups share one coordinator partition, which processes
   * requests in order, so all earlier writes are in the log when this commit completes.
   */
  async #barrier(): Promise<void> {
    this.#barrierMember ??= new TableMember('barrier', null, await RawConnection.open(this.#port));
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
    const topics = [{ name: 'other', partitions }];
    const body = { groupId: 'barrier', generationIdOrMemberEpoch: -1, memberId: '', topics };
    await this.#barrierMember.request(OFFSET_COMMIT, 9, body);
  }

  /** Closes all connections. */
  close(): void {
    for (const member of this.members.values()) member.close();
    this.#barrierMember?.close();
  }
}

/**
 * Formats a response for comparison between brokers, replacing member IDs with member names and the group ID
 * with `g`.
 */
export function formatResponse(
  response: Fields | null,
  groupId: string,
  members: readonly TableMember[],
): string {
  if (response === null) return '"parked"';
  let text = JSON.stringify(response, (key, value: unknown) => replacer(key, value));
  for (const { name, memberId } of members) {
    if (memberId !== '') text = text.replaceAll(JSON.stringify(memberId), JSON.stringify(name));
  }
  return text.replaceAll(groupId, 'g').replaceAll(GENERATED_MEMBER_ID, '"new id for $1"');
}

/**
 * A JSON replacer that prints error codes by name, drops error messages, sorts the members, and reduces byte
 * fields to their word characters.
 */
function replacer(key: string, value: unknown): unknown {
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
export async function waitForGroupCoordinator(port: number): Promise<void> {
  const member = new TableMember('first', null, await RawConnection.open(port));
  const isReady = async (): Promise<boolean> => {
    const key = { keyType: 0, coordinatorKeys: ['first'] };
    await member.request(FIND_COORDINATOR, 4, key);
    const response = await member.request(OFFSET_FETCH, 9, { groups: [{ groupId: 'first', topics: null }] });
    const [group] = (response?.['groups'] ?? []) as OffsetFetchResponse['groups'];
    return group?.errorCode === ErrorCode.NONE;
  };
  await eventually('the group coordinator is ready', isReady, { timeoutMs: 60_000 });
  member.close();
}
