/** Implements `odradek mirror verify`. */
import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { pluralize } from '../../base/units.ts';
import { changeMirror } from '../../client/admin/mirror-admin.ts';
import { someNames } from '../../mirroring/catalog/problems.ts';
import { asClientError } from '../../mirroring/catalog/source-client.ts';
import type { DifferenceKind, UncomparedRange } from '../../mirroring/verify/compare-logs.ts';
import { bucketSide, clusterSide, type ReadableSide } from '../../mirroring/verify/readable-side.ts';
import { type GapVerdict, type Verification, verifyMirror } from '../../mirroring/verify/verify-mirror.ts';
import type { MirrorDescription } from '../../protocol/mirrors/mirror-status.ts';
import { UsageError } from '../command-options.ts';
import { showProgress } from '../output/progress.ts';
import { formatTable } from '../output/table.ts';
import { BOOTSTRAP_SERVERS } from '../profile/client-properties.ts';
import { type Session, withSession } from '../session.ts';
import { describeMirror, parseTopics, type TopicFlags } from './mirror-session.ts';
import { formatRange, printLines, sumOf } from './output.ts';
import { REMOTE_STORAGE, settingsFromFlags, type SourceFlags } from './settings.ts';
import { openBucket, parseSelection, sourceClientOptions } from './source-access.ts';

const DIFFERENCES: Readonly<Record<DifferenceKind, string>> = {
  missing: 'the record is missing on the destination',
  extra: 'the record is not on the source',
  resurrected: 'the destination has a value for a key that is deleted on the source',
  key: 'the keys differ',
  value: 'the values differ',
  headers: 'the headers differ',
  timestamp: 'the timestamps differ',
  'timestamp-type': 'the timestamp types differ',
  marker: 'the transaction markers differ',
  transaction: 'the records belong to different transactions',
  outcome: 'the transaction outcomes differ',
  'last-stable-offset':
    'the last stable offset is stuck here on the destination, which blocks read_committed consumers',
  visibility: 'what read_committed consumers see on the destination contradicts this transaction marker',
};

const REASONS: Readonly<Record<UncomparedRange['reason'], string>> = {
  'not-on-source': 'no longer on the source',
  skipped: 'skipped by the mirror, and missing or unreadable on the source',
  'deleted-on-destination': 'no longer on the destination',
  'not-copied-yet': 'not copied yet',
  'after-cutover': 'ONLY ON THE SOURCE, beyond the cutover offset',
};

const UNCLEARED: Readonly<Record<Exclude<GapVerdict, 'verified'>, string>> = {
  failed:
    'verification failed. To repair a read-only copy that differs, save the records that only it has ' +
    'and delete its topic on the destination',
  'not-caught-up': 'the mirror had not caught up. Run "status --wait" and verify again',
  'not-on-source': 'the copy has older records than the source, which cannot be compared',
  'overwritten-on-source':
    'the source has overwritten keys in records that the copy lacks, and may have deleted them before. ' +
    'Verify again once the copy has newer values for them',
  'transaction-compacted':
    'the latest values match, but the source has compacted away a transaction that may have been aborted. ' +
    'Verify again after the copy has been compacted',
};

/** The stored credentials and paths are the brokers', so only the location applies on this machine. */
const LOCATION_SETTING = /^(bootstrap\.servers|remote\.storage|rsm\.config\.(key\.prefix|storage\.s3\..*))$/;

export async function verify(name: string, flags: TopicFlags & SourceFlags): Promise<void> {
  const topics = parseTopics(flags);
  await withSession(flags, (session) => executeVerify(session, name, topics, flags));
}

export async function executeVerify(
  session: Session,
  name: string,
  topics: readonly string[] | null,
  flags: SourceFlags,
): Promise<void> {
  const mirror = await describeMirror(session, name);
  const settings = parseSelection(mirror.settings);
  const source = await openSource(session, mirror, flags);
  const destination = clusterSide(session.ports, session.clientOptions);
  const result = await verifyMirror({
    compute: session.ports.compute,
    mirror,
    settings,
    topics,
    source,
    destination,
    onRead: (topic, partition, offset) => showProgress(`Comparing ${topic}-${partition} at offset ${offset}`),
  }).finally(() => {
    source.close();
    destination.close();
  });
  if (session.json) session.out(JSON.stringify({ mirror: name, ...result }, null, 2));
  else printLines(session.out, resultLines(result));
  await clearWarnings(session, mirror, result);
  if (result.verdict === 'different')
    throw new BrokerError('MIRROR_DIFFERS', `mirror ${name} differs from its source`);
  if (result.verdict === 'incomplete')
    throw new BrokerError('MIRROR_UNVERIFIED', `mirror ${name} could not be verified completely`);
}

async function clearWarnings(
  session: Session,
  mirror: MirrorDescription,
  result: Verification,
): Promise<void> {
  const states = new Map(mirror.topics.map((state) => [state.name, state]));
  for (const [gaps, partitions] of Map.groupBy(result.partitions, (each) => each.gaps)) {
    if (gaps === null) continue;
    const names = someNames(partitions.map(({ topic, partition }) => `${topic}-${partition}`));
    const warn = (why: string): void =>
      session.note(`warning: tombstones-unchecked remains for ${names}: ${why}.`);
    if (gaps !== 'verified') {
      warn(UNCLEARED[gaps]);
      continue;
    }
    const copies = partitions.map(({ topic, partition }) => {
      const state = states.get(topic);
      const unverifiedMs = state?.partitions[partition]?.unverifiedMs ?? null;
      assert(state !== undefined && unverifiedMs !== null, 'a verified partition must have had a warning');
      return { topic, topicId: state.topicId, partition, unverifiedMs };
    });
    try {
      await changeMirror(session.admin, { type: 'mark-verified', mirror: mirror.name, copies });
      session.note(
        `Cleared tombstones-unchecked for ${names}, unless the mirror has crossed another gap since.`,
      );
    } catch (error) {
      const { errorCode, message } = asClientError(error);
      const isDenied = errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
      warn(isDenied ? 'clearing it requires Alter on the destination cluster' : message);
    }
  }
}

async function openSource(
  { ports, admin, timeoutMs }: Session,
  { settings, sourceClusterId }: MirrorDescription,
  flags: SourceFlags,
): Promise<ReadableSide> {
  const given = settingsFromFlags(flags);
  const stored = Object.entries(settings).filter(([name]) => LOCATION_SETTING.test(name));
  const properties = { ...Object.fromEntries(stored), ...given };
  if (REMOTE_STORAGE in properties && !(BOOTSTRAP_SERVERS in given))
    return bucketSide(await openBucket(ports, properties, sourceClusterId, admin), timeoutMs);
  const protocol = settings['security.protocol']?.toUpperCase() ?? 'PLAINTEXT';
  if (protocol !== 'PLAINTEXT' && (flags.sourceConfig ?? flags.source) === undefined)
    throw new UsageError(
      `the source uses ${protocol}; use --source-config with client properties that work on this machine`,
    );
  return clusterSide(ports, sourceClientOptions(properties, timeoutMs));
}

function* resultLines({ verdict, partitions, errors }: Verification): Iterable<string> {
  const counts = ['identicalCount', 'oneSidedCount', 'differenceCount'] as const;
  const rows = [...Map.groupBy(partitions, ({ topic }) => topic)].map(([topic, results]) => [
    topic,
    results.length,
    ...counts.map((count) => sumOf(results.map((result) => result[count]))),
  ]);
  if (rows.length > 0)
    yield* formatTable(['TOPIC', 'PARTITIONS', 'IDENTICAL', 'COMPACTED', 'DIFFERENCES'], rows);
  for (const { topic, partition, differences, uncompared } of partitions) {
    for (const { kind, offset } of differences)
      yield `difference: ${topic}-${partition} offset ${offset}: ${DIFFERENCES[kind]}`;
    for (const range of uncompared)
      yield `not compared: ${topic}-${partition} ${formatRange(range)}: ${REASONS[range.reason]}`;
  }
  for (const error of errors) yield `error: ${error}`;
  const total = sumOf(partitions.map(({ identicalCount }) => identicalCount)) ?? 0;
  if (verdict === 'identical') yield `No differences in ${pluralize(total, 'compared record')}.`;
}
