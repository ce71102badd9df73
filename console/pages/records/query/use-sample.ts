import { useMemo } from 'preact/hooks';
import type { RecordPage } from '../../../../src/gateway/api/records/model.ts';
import { withQuery } from '../../../shell/paths.ts';
import { useQuery } from '../../../ui/data/query.ts';
import { recordsPath } from '../links.ts';
import { formatParams, type RecordView, sourceParams } from '../view-state.ts';
import { type SampledField, sampleFields } from './fields.ts';

const SAMPLE_RECORDS = 100;

export interface Sample {
  readonly records: RecordPage['records'];
  readonly fields: readonly SampledField[];
  readonly keys: readonly string[];
  /** Explains an empty `fields`. */
  readonly emptyText: string;
  readonly refresh: () => void;
}

/** Suggestions come from the newest records, whatever the current filter matches. */
export function useSample(topic: string, view: RecordView): Sample {
  // Expressions always see the logical view.
  const params = {
    ...sourceParams(view),
    ...formatParams(view),
    logicalTypes: true,
    from: 'end',
    limit: SAMPLE_RECORDS,
  };
  const { data, error, refresh } = useQuery<RecordPage>(withQuery(recordsPath(topic), params));
  return useMemo(() => {
    const records = data?.records ?? [];
    const keys = new Set(records.flatMap(({ key }) => (key === null || key.isTruncated ? [] : key.data)));
    const pendingText = error ? 'The fields could not be loaded' : 'Loading…';
    const emptyText = data ? 'No fields in the newest records' : pendingText;
    return { records, fields: sampleFields(records), keys: [...keys], emptyText, refresh };
  }, [data, error]);
}
