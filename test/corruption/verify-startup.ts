/** Checks how a broker starts on a data directory that has one corrupt file. */
import assert from 'node:assert/strict';
import { BrokerError } from '../../src/base/broker-error.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField } from '../../src/records/batch.ts';
import { BrokerHarness } from '../broker/helpers/broker-harness.ts';
import { type LoggedLine, type VirtualTestEnv, createVirtualEnv } from '../broker/helpers/test-env.ts';
import { isEvent } from '../harness/logged-events.ts';
import { applyCorruption, type Corruption, type DirectoryImage } from './corruptions.ts';
import { assertWritable } from './topic-checks.ts';
import type { Dataset, Outcome } from './dataset.ts';
import { SETTINGS, type Sample } from './sample.ts';

/** Events that recur at every startup until an operator intervenes. */
const isRecurring = isEvent(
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
export async function verifyStartup(sample: Sample, corruption: Corruption): Promise<Outcome | 'rejected'> {
  const env = createVirtualEnv(9);
  const content = sample.image.get(corruption.path) as Buffer;
  await restore(env, new Map([...sample.image, [corruption.path, applyCorruption(content, corruption)]]));
  let harness: BrokerHarness;
  try {
    harness = await BrokerHarness.open(env, SETTINGS);
  } catch (error) {
    checkStartupError(error, corruption, env.lines);
    return 'rejected';
  }
  const outcome = await readAll(harness, sample, corruption);
  // A corrupt meta.properties is exempt: a different but well-formed directory ID is accepted, and the
  // replicas then appear to belong to another directory.
  if (outcome === 'incomplete' && !corruption.path.endsWith('/meta.properties'))
    assert.ok(env.lines.some(isWarningOrError), 'data loss must be logged as a warning or error');
  for (const { topic } of affectedDatasets(sample, corruption)) {
    // Clients cannot write to internal topics.
    if (!topic.startsWith('__')) await assertWritable(harness, topic);
  }
  harness.broker.checkInvariants();
  await env.wait(harness.broker.close());
  const firstRunLineCount = env.lines.length;
  await harness.startNewBroker(SETTINGS);
  const secondOutcome = await readAll(harness, sample, corruption);
  // The write above can make room for an overlong batch. Its CRC then stops the consumer, not the broker.
  const hasGrownToFit =
    outcome === 'incomplete' && secondOutcome === 'detectable' && overrunsSegment(sample, corruption);
  // After a directory id change, the replicas must first be reassigned to the new directory.
  if (!corruption.path.endsWith('/meta.properties') && !hasGrownToFit)
    assert.equal(secondOutcome, outcome, 'the second startup must serve the same data as the first');
  const warnings = env.lines
    .slice(firstRunLineCount)
    .filter((line) => isWarningOrError(line) && !isRecurring(line));
  assert.deepEqual(warnings.map(lineText), [], 'the second startup must not log new warnings or errors');
  harness.broker.checkInvariants();
  env.kill();
  return outcome;
}

function checkStartupError(error: unknown, { path }: Corruption, lines: readonly LoggedLine[]): void {
  assert.ok(error instanceof BrokerError, `expected a BrokerError, got ${String((error as Error).stack)}`);
  const text = `${error.message} ${String((error.cause as Error | undefined)?.message ?? '')}`;
  const name = path.slice(path.lastIndexOf('/') + 1);
  assert.ok(
    `${text} ${lines.map(lineText).join(' ')}`.includes(name),
    `the startup error must name ${name}: ${text}`,
  );
}

async function readAll(harness: BrokerHarness, sample: Sample, corruption: Corruption): Promise<Outcome> {
  let outcome: Outcome = 'complete';
  for (const dataset of affectedDatasets(sample, corruption)) {
    const isAffected = corruption.path.includes(`/${dataset.topic}-0/`);
    const canHaveBadHeader = sample.isTrusted(corruption.path) || dataset.isCompacted;
    const result = await dataset.check(
      harness,
      isAffected && canHaveBadHeader && isOutsideCrc(sample, corruption),
    );
    if (result === 'detectable')
      assert.ok(
        isAffected && sample.isTrusted(corruption.path),
        `${dataset.topic}: only a segment that skipped recovery may return corrupt data`,
      );
    if (result !== 'complete') outcome = result;
  }
  return outcome;
}

/** Returns the datasets that the corruption can affect. A partition's files affect only that partition. */
function affectedDatasets({ datasets }: Sample, { path }: Corruption): readonly Dataset[] {
  const affected = datasets.filter(({ topic }) => path.includes(`/${topic}-0/`));
  return affected.length > 0 ? affected : datasets;
}

/**
 * Whether the corruption is in the leading bytes of a batch, which the CRC does not cover. As in Kafka, these
 * bytes are not verified in a trusted segment (ADR 14).
 */
function isOutsideCrc(sample: Sample, corruption: Corruption): boolean {
  const { path, kind, position } = corruption;
  if (kind === 'cut' || !path.endsWith('.log')) return false;
  return position - batchStartOf(sample, corruption) < UNCOVERED_BYTES;
}

/** Whether a corrupt length makes its batch end after the segment. */
function overrunsSegment(sample: Sample, corruption: Corruption): boolean {
  if (!isOutsideCrc(sample, corruption)) return false;
  const content = applyCorruption(sample.image.get(corruption.path) as Buffer, corruption);
  return batchEnd(content, batchStartOf(sample, corruption)) > content.length;
}

function batchStartOf(sample: Sample, { path, position }: Corruption): number {
  const content = sample.image.get(path) as Buffer;
  let start = 0;
  while (start + BATCH_HEADER_BYTES <= content.length && batchEnd(content, start) <= position)
    start = batchEnd(content, start);
  return start;
}

function batchEnd(content: Buffer, start: number): number {
  return start + BATCH_OVERHEAD_BYTES + content.readInt32BE(start + BatchField.batchLength);
}

/** Writes the image to the virtual disk, as if left behind by a broker process that has exited. */
export async function restore(env: VirtualTestEnv, image: DirectoryImage): Promise<void> {
  for (const [path, content] of image) {
    env.disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    const file = env.disk.open(path, 'create');
    if (content.length > 0) file.append([content], (error) => assert.equal(error, null));
  }
  await env.advance(1000);
  env.disk.crash('process');
}

function isWarningOrError({ level }: LoggedLine): boolean {
  return level === 'warn' || level === 'error';
}

function lineText({ message, fields }: LoggedLine): string {
  return `${message} ${Object.values(fields).map(String).join(' ')}`;
}
