/** Links to records, for this and other areas of the console. */
import { type QueryParams, withQuery } from '../../shell/paths.ts';

export interface RecordAddress {
  readonly topic: string;
  readonly partition: number | string;
  readonly offset: string;
}

/** The path of both the records page and its API resource. */
export function recordsPath(topic: string): string {
  return `topics/${encodeURIComponent(topic)}/records`;
}

/** The path of both the record's page and its API resource. */
export function recordPath({ topic, partition, offset }: RecordAddress): string {
  return `${recordsPath(topic)}/${encodeURIComponent(partition)}/${encodeURIComponent(offset)}`;
}

/** Lists the partition from the offset onward, with that record open. */
export function recordInContextPath(
  { topic, partition, offset }: RecordAddress,
  uncommitted = false,
  decoding: QueryParams = {},
): string {
  const record = `${partition}-${offset}`;
  return withQuery(recordsPath(topic), {
    from: 'offset',
    partition,
    offset,
    record,
    uncommitted: uncommitted || null,
    ...decoding,
  });
}
