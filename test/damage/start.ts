/** Checks how a broker starts on a data directory that has one corrupt file. */
import assert from 'node:assert/strict';
import { BrokerError } from '../../src/base/broker-error.ts';
import { BATCH_HEADER_BYTES } from '../../src/records/batch.ts';
import { Bench } from '../broker/records.ts';
import { type LoggedLine, type VirtualTestWorld, virtualWorld } from '../broker/worlds.ts';
import { isEvent } from '../harness/logged-events.ts';
import { damaged, type Damage, type DirectoryImage } from './damages.ts';
import { writeOn } from './reading.ts';
import type { Content, Outcome } from './content.ts';
import { SETTINGS, type Sample } from './sample.ts';

/** Events that recur at every startup until an operator intervenes. */
const isLasting = isEvent(
  'replica.corrupt',
  'replica.unrepairable',
  'log.records_missing_in_segment',
  'log.records_missing_at_end',
  'log.records_missing_between_segments',
  'log.offset_gap',
  'index.rebuild_failed',
  'coordinator.load_failed',
);
/** Leading bytes of a batch that the CRC does not cover: base offset, length, leader epoch and magic. */
const UNCOVERED_BYTES = 17;

/**
 * Starts a broker on the corrupt directory and reads all data, then repeats this after a clean restart.
 * @throws AssertionError if the broker serves data that was not written, loses data silently, fails to start
 * without naming the file, or has not finished its repairs by the second startup
 */
export async function startOn(sample: Sample, damage: Damage): Promise<Outcome | 'rejected'> {
  const world = virtualWorld(9);
  const content = sample.image.get(damage.path) as Buffer;
  await restore(world, new Map([...sample.image, [damage.path, damaged(content, damage)]]));
  let bench: Bench;
  try {
    bench = await Bench.open(world, SETTINGS);
  } catch (error) {
    checkRefusal(error, damage, world.lines);
    return 'rejected';
  }
  const outcome = await readAll(bench, sample, damage);
  // A different but well-formed directory id is accepted, and the replicas then appear to belong to another
  // directory.
  if (outcome === 'incomplete' && !damage.path.endsWith('/meta.properties'))
    assert.ok(world.lines.some(isAlarm), 'data loss must be logged as a warning or error');
  for (const { topic } of contentsAt(sample, damage)) {
    if (!topic.startsWith('__')) await writeOn(bench, topic);
  }
  bench.broker.checkInvariants();
  await world.wait(bench.broker.close());
  const before = world.lines.length;
  await bench.startAgain(SETTINGS);
  const again = await readAll(bench, sample, damage);
  // After a directory id change, the replicas must first be reassigned to the new directory.
  if (!damage.path.endsWith('/meta.properties'))
    assert.equal(again, outcome, 'the second startup must serve the same data as the first');
  const alarms = world.lines.slice(before).filter((line) => isAlarm(line) && !isLasting(line));
  assert.deepEqual(alarms.map(lineText), [], 'the second startup must not log new warnings or errors');
  bench.broker.checkInvariants();
  world.kill();
  return outcome;
}

function checkRefusal(error: unknown, { path }: Damage, lines: readonly LoggedLine[]): void {
  assert.ok(error instanceof BrokerError, `expected a BrokerError, got ${String((error as Error).stack)}`);
  const text = `${error.message} ${String((error.cause as Error | undefined)?.message ?? '')}`;
  const name = path.slice(path.lastIndexOf('/') + 1);
  assert.ok(
    `${text} ${lines.map(lineText).join(' ')}`.includes(name),
    `the startup error must name ${name}: ${text}`,
  );
}

async function readAll(bench: Bench, sample: Sample, damage: Damage): Promise<Outcome> {
  let outcome: Outcome = 'complete';
  for (const content of contentsAt(sample, damage)) {
    const isHit = damage.path.includes(`/${content.topic}-0/`);
    const mayBeBelieved = sample.isTrusted(damage.path) || content.isCompacted;
    const found = await content.check(bench, isHit && mayBeBelieved && isUncovered(sample, damage));
    if (found === 'detectable')
      assert.ok(
        isHit && sample.isTrusted(damage.path),
        `${content.topic}: only a segment that skipped recovery may return corrupt data`,
      );
    if (found !== 'complete') outcome = found;
  }
  return outcome;
}

/** Returns the datasets that the corruption can affect. A partition's files affect only that partition. */
function contentsAt({ contents }: Sample, { path }: Damage): readonly Content[] {
  const hit = contents.filter(({ topic }) => path.includes(`/${topic}-0/`));
  return hit.length > 0 ? hit : contents;
}

/**
 * Whether the corruption is in the leading bytes of a batch, which the CRC does not cover. As in Kafka, these
 * bytes are not verified in a trusted segment (ADR 14).
 */
function isUncovered(sample: Sample, { path, kind, position }: Damage): boolean {
  const content = sample.image.get(path) as Buffer;
  if (kind === 'cut' || !path.endsWith('.log')) return false;
  let at = 0;
  while (at + BATCH_HEADER_BYTES <= content.length && at + content.readInt32BE(at + 8) + 12 <= position)
    at += content.readInt32BE(at + 8) + 12;
  return position - at < UNCOVERED_BYTES;
}

/** Writes the image to the virtual disk, as if left behind by a broker process that has exited. */
export async function restore(world: VirtualTestWorld, image: DirectoryImage): Promise<void> {
  for (const [path, content] of image) {
    world.disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    const file = world.disk.open(path, 'create');
    if (content.length > 0) file.append([content], (error) => assert.equal(error, null));
  }
  await world.pass(1000);
  world.disk.crash('process');
}

function isAlarm({ level }: LoggedLine): boolean {
  return level === 'warn' || level === 'error';
}

function lineText({ message, fields }: LoggedLine): string {
  return `${message} ${Object.values(fields).map(String).join(' ')}`;
}
