/** Runs administrative requests against a broker so that the answers of two brokers can be compared. */
import { errorName } from '../../src/base/errors.ts';
import { METADATA } from '../../src/client/apis.ts';
import { type Step, type AdminCase, NO_ID } from './admin-requests.ts';
import { untilApplied } from './applied-metadata.ts';
import type { RawConnection } from './raw-connection.ts';
import type { AnyCall, Fields } from './table-member.ts';

const ANSWER_TIMEOUT_MS = 60_000;

/** Where a case runs: two topics of its own with two partitions each. */
export interface AdminWorld {
  readonly connection: RawConnection;
  readonly port: number;
  /** A text that no other case has. */
  readonly unique: string;
  readonly topicIds: ReadonlyMap<string, string>;
  /** A directory in `log.dirs`. */
  readonly logDirectory: string;
}

/** True for a request that changes something unless it is refused. */
function changes([, , body]: Step): boolean {
  if ('validateOnly' in body) return body['validateOnly'] !== true;
  return 'groupId' in body || 'dirs' in body || 'topicNames' in body;
}

/** Runs a case: each answer as a text that two brokers share. */
export async function adminAnswers(world: AdminWorld, adminCase: AdminCase): Promise<string[]> {
  const { unique, topicIds, logDirectory } = world;
  const idOf = (name: string): string => topicIds.get(name) ?? NO_ID;
  const steps = adminCase({ a: `${unique}-a`, b: `${unique}-b`, idOf, dir: logDirectory });
  const answers: string[] = [];
  for (const [i, step] of steps.entries()) {
    const answer = await answerOf(world, step);
    answers.push(answer);
    if (i + 1 < steps.length && changes(step) && answer.includes('"NONE"')) await untilApplied(world.port);
  }
  return answers;
}

/** What is there of the topics of a case, once the broker has done all that came of it. */
export async function topicsLeft(world: AdminWorld): Promise<string> {
  await untilApplied(world.port);
  const names = ['-a', '-b', '-ax', '-ay'].map((end) => `${world.unique}${end}`);
  const topics = names.map((name) => ({ name, topicId: NO_ID }));
  return await answerOf(world, [METADATA, 12, { topics, allowAutoTopicCreation: false }]);
}

async function answerOf(world: AdminWorld, [call, version, body]: Step): Promise<string> {
  const answer = await ask(world.connection, call, version, body);
  return JSON.stringify(comparable('', answer))
    .replaceAll(world.unique, '')
    .replaceAll(world.logDirectory, 'DIR');
}

async function ask(
  connection: RawConnection,
  call: AnyCall,
  version: number,
  body: Fields,
): Promise<unknown> {
  connection.write(Buffer.concat(call.encode(version, 1, 'table', body) as Buffer[]));
  const frame = await connection.readFrame(ANSWER_TIMEOUT_MS);
  return call.decode(version, frame, 0, frame.length);
}

/** Fields that differ between any two brokers. */
const OWN_FIELDS = new Set([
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
 * A value without what differs between any two brokers: errors by name, lists in one order, topics without
 * their ids.
 */
function comparable(key: string, value: unknown): unknown {
  if (key === 'errorCode') return errorName(value as number);
  if (key === 'topicId') return value === NO_ID ? 'none' : 'id';
  if (Array.isArray(value)) {
    const items = value.map((item) => comparable('', item));
    // The order of synonyms tells which is in force.
    return key === 'synonyms'
      ? items
      : items.sort((x, y) => (JSON.stringify(x) < JSON.stringify(y) ? -1 : 1));
  }
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([name]) => !OWN_FIELDS.has(name));
  return Object.fromEntries(fields.map(([name, field]) => [name, comparable(name, field)]));
}
