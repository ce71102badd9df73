/** Runs admin cases against a broker and normalizes the responses so that two brokers can be compared. */
import { errorName } from '../../../src/base/errors.ts';
import { METADATA } from '../../../src/client/apis.ts';
import { type Step, type AdminCase, NO_ID } from './admin-requests.ts';
import { waitUntilApplied } from '../brokers/applied-metadata.ts';
import type { RawConnection } from '../clients/raw-connection.ts';
import type { AnyCall, Fields } from './table-member.ts';

const RESPONSE_TIMEOUT_MS = 60_000;

/** The environment of a case, which owns two topics with two partitions each. */
export interface AdminCaseContext {
  readonly connection: RawConnection;
  readonly port: number;
  /** Prefix of the case's topic names. */
  readonly prefix: string;
  readonly topicIds: ReadonlyMap<string, string>;
  /** A directory in `log.dirs`. */
  readonly logDirectory: string;
}

/**
 * Whether the next step must wait for this request's change to be applied. True for topic and config changes
 * that are not validate-only, offset commits and deletions, and replica moves.
 */
function needsWaitUntilApplied([, , body]: Step): boolean {
  if ('validateOnly' in body) return body['validateOnly'] !== true;
  // These fields identify OffsetCommit and OffsetDelete, AlterReplicaLogDirs, and DeleteTopics.
  return 'groupId' in body || 'dirs' in body || 'topicNames' in body;
}

/** Runs a case and returns its normalized responses. */
export async function runAdminCase(context: AdminCaseContext, adminCase: AdminCase): Promise<string[]> {
  const { prefix, topicIds, logDirectory } = context;
  const idOf = (name: string): string => topicIds.get(name) ?? NO_ID;
  const steps = adminCase({ a: `${prefix}-a`, b: `${prefix}-b`, idOf, dir: logDirectory });
  const responses: string[] = [];
  for (const [i, step] of steps.entries()) {
    const response = await normalizedResponse(context, step);
    responses.push(response);
    // The next step must see a successful change, which Kafka applies asynchronously.
    if (i + 1 < steps.length && needsWaitUntilApplied(step) && response.includes('"NONE"'))
      await waitUntilApplied(context.port);
  }
  return responses;
}

/** Returns the normalized metadata of the case's topics after the broker has applied all changes. */
export async function describeRemainingTopics(context: AdminCaseContext): Promise<string> {
  await waitUntilApplied(context.port);
  const names = ['-a', '-b', '-ax', '-ay'].map((suffix) => `${context.prefix}${suffix}`);
  const topics = names.map((name) => ({ name, topicId: NO_ID }));
  return await normalizedResponse(context, [METADATA, 12, { topics, allowAutoTopicCreation: false }]);
}

async function normalizedResponse(context: AdminCaseContext, [call, version, body]: Step): Promise<string> {
  const response = await sendRequest(context.connection, call, version, body);
  return JSON.stringify(normalize('', response))
    .replaceAll(context.prefix, '')
    .replaceAll(context.logDirectory, 'DIR');
}

async function sendRequest(
  connection: RawConnection,
  call: AnyCall,
  version: number,
  body: Fields,
): Promise<unknown> {
  connection.write(Buffer.concat(call.encode(version, 1, 'table', body) as Buffer[]));
  const frame = await connection.readFrame(RESPONSE_TIMEOUT_MS);
  return call.decode(version, frame, 0, frame.length);
}

/** Fields that are expected to differ between brokers. */
const BROKER_SPECIFIC_FIELDS = new Set([
  'errorMessage',
  'throttleTimeMs',
  'clusterId',
  'brokers',
  'topicAuthorizedOperations',
  'totalBytes',
  'usableBytes',
  'partitionSize',
  'documentation',
  'leaderEpoch',
]);

/**
 * Makes a value comparable across brokers: names error codes, sorts lists, masks topic IDs and drops
 * broker-specific fields.
 */
function normalize(key: string, value: unknown): unknown {
  if (key === 'errorCode') return errorName(value as number);
  if (key === 'topicId') return value === NO_ID ? 'none' : 'id';
  if (Array.isArray(value)) {
    const items = value.map((item) => normalize('', item));
    // Synonyms are listed in order of precedence, so their order matters.
    return key === 'synonyms'
      ? items
      : items.sort((x, y) => (JSON.stringify(x) < JSON.stringify(y) ? -1 : 1));
  }
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([name]) => !BROKER_SPECIFIC_FIELDS.has(name));
  return Object.fromEntries(fields.map(([name, field]) => [name, normalize(name, field)]));
}

/** Replaces Kafka's default of `share.isolation.level` with Odradek's in the JSON of a described config. */
export function withOdradekDefaults(kafkaJson: string): string {
  return kafkaJson.replaceAll(
    /(?<="name":"share\.isolation\.level","value":")read_uncommitted(?="[^{}]*[sS]ource":5)/g,
    'read_committed',
  );
}
