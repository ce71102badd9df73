import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../base/steps.ts';
import { LogHarness } from '../log/testing/log-harness.ts';
import { encodeRecord, metadataRecord } from '../metadata/metadata-record.ts';
import { BATCH_HEADER_BYTES, BatchField } from '../records/batch.ts';
import { replayLog } from './metadata-replay.ts';
import { MetadataReplica } from './metadata-replica.ts';

test('a replay rejects a batch whose header became corrupt after it was appended', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  const value = encodeRecord(metadataRecord('NoOpRecord', {}));
  const batch = harness.batch([{ key: null, value, timestampMs: harness.clock.wallMs() }]);
  for (let i = 0; i < 3; i++) harness.produce(log, batch);
  const { file } = log.segments[0] ?? assert.fail();
  const options = { compute: harness.compute, onBatchReplayed: () => undefined };
  const replay = () => finishSteps(replayLog(log, new MetadataReplica(), options));
  assert.equal(replay()?.image.provenance.offset, 2);
  for (let position: number = BatchField.attributes; position < BATCH_HEADER_BYTES; position++) {
    for (let bit = 0; bit < 8; bit++) {
      file.write(batch.length + position, Buffer.of(batch.readUInt8(position) ^ (1 << bit)));
      assert.throws(replay, { code: 'METADATA_CORRUPT' }, `byte ${position}, bit ${bit}`);
    }
    file.write(batch.length + position, batch.subarray(position, position + 1));
  }
});
