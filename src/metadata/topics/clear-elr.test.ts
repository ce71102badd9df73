import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { VirtualBrokers } from '../../../test/harness/cluster/virtual-brokers.ts';
import { clearElrEpochBump, directoryReportClearsElr } from './clear-elr.ts';
import type { ClusterImage } from '../cluster/cluster-image.ts';
import { MetadataImage } from '../metadata-image.ts';
import { MetadataLoader } from '../metadata-loader.ts';
import { decodeRecord } from '../metadata-record.ts';

/**
 * Base64-encoded RegisterControllerRecords from the log and a snapshot of a Kafka 4.2.1 controller.
 * Controller 1 ran Kafka, controller 2 ran Odradek release 9546be5, and controller 3 ran a version with the
 * product marker.
 */
const RECORDS: Readonly<Record<string, string>> = JSON.parse(
  readFileSync(new URL('../../../testdata/metadata/controller-registrations.json', import.meta.url), 'utf8'),
);

function clusterOf(...names: string[]): ClusterImage {
  const loader = new MetadataLoader();
  for (const [offset, name] of names.entries())
    loader.replay(decodeRecord(Buffer.from(RECORDS[name] ?? '', 'base64'), offset), offset);
  return loader.complete(MetadataImage.EMPTY.provenance).image.cluster;
}

function bumpOf(...names: string[]): number {
  return clearElrEpochBump(clusterOf(...names).controllers.values());
}

test('a ClearElrRecord bumps the partition epoch only if a Kafka controller is registered', () => {
  assert.equal(bumpOf('kafka-4.2.1'), 1);
  assert.equal(bumpOf('9546be5'), 0);
  assert.equal(bumpOf('9546be5', 'marked-in-kafka-snapshot'), 0);
  assert.equal(bumpOf('kafka-4.2.1', '9546be5'), 1);
});

test('a directory report clears the ELR if the active controller is, or may be, Kafka', () => {
  const cluster = clusterOf('kafka-4.2.1', '9546be5', 'marked-in-kafka-snapshot');
  assert.deepEqual(
    [1, 2, 3, -1].map((activeId) => directoryReportClearsElr(cluster, activeId)),
    [true, false, false, true],
  );
});

test('a released Odradek controller is mistaken for Kafka once a Kafka snapshot has reordered its features', () => {
  assert.equal(directoryReportClearsElr(clusterOf('9546be5-in-kafka-snapshot'), 2), true);
});

test('a controller of the current version is recognized regardless of its feature order', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [9] });
  await cluster.waitUntil('the controller is registered', () =>
    cluster.node(1).image.cluster.controllers.has(9),
  );
  const registration = cluster.node(1).image.cluster.controllers.get(9);
  assert.ok(registration);
  assert.equal(clearElrEpochBump([{ ...registration, features: registration.features.toReversed() }]), 0);
});
