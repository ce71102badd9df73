import { findLatestRecord } from '../../../topic-data/scan/latest-record.ts';
import { type ReadContext, withSharedReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { ListRenderer } from './list-renderer.ts';
import type { LatestQuery, LatestRecord } from './model.ts';
import { omittedOf, partitionErrors } from './problem.ts';

export const MAX_KEY_LOOKUP_MS = 20_000;

export function readLatest(context: ReadContext<LatestQuery>): Promise<LatestRecord> {
  const { params, query } = context;
  const codec = codecOf(context, params.topic, query);
  const renderer = new ListRenderer(codec, query.field);
  return withSharedReader(context, async (reader) => {
    const { record, isComplete, scan } = await findLatestRecord(reader, codec, query, MAX_KEY_LOOKUP_MS);
    return {
      record: record && (await renderer.render(record)),
      isComplete,
      scannedRecords: scan.scannedRecords,
      errors: partitionErrors(scan.errors),
      omitted: omittedOf(scan.omissions.list()),
    };
  });
}
