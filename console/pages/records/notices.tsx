/** Tells the user why a read failed or what it left out. */
import type { VNode } from 'preact';
import type { Omission, PartitionError } from '../../../src/gateway/api/records/model.ts';
import { topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import type { ApiError } from '../../ui/data/api.ts';
import { formatCount } from '../../ui/format.ts';
import { ErrorState, Notice } from '../../ui/states.tsx';
import { recordPath } from './links.ts';
import { recordLinkParams, useRecordView } from './view-state.ts';

const MAX_LISTED_ERRORS = 5;

const SUMMARIES: Readonly<Record<Omission['reason'], (count: number) => string>> = {
  undecodable: (count) =>
    `${formatCount(count, 'record')} could not be decoded, so the result may be incomplete.`,
  'missing-field': (count) => `Skipped ${formatCount(count, 'record')} without a field that the filter uses.`,
  'filter-error': (count) => `Skipped ${formatCount(count, 'record')} on which the filter failed.`,
  'open-transaction': (count) => `An open transaction hides up to ${formatCount(count, 'record')}.`,
  deleted: (count) => `Up to ${formatCount(count, 'record was', 'records were')} deleted before being read.`,
  truncated: (count) =>
    `The log was truncated by ${formatCount(count, 'offset')}, so some listed records may no longer exist.`,
};

interface ReadNoticesProps {
  readonly topic: string;
  readonly omitted: readonly Omission[];
  readonly errors?: readonly PartitionError[];
}

export function ReadNotices({ topic, omitted, errors = [] }: ReadNoticesProps): VNode {
  return (
    <>
      {errors.length > 0 && (
        <Notice tone="warning">
          Records are missing because {formatCount(errors.length, 'partition')} could not be read.
          <ul>
            {errors.slice(0, MAX_LISTED_ERRORS).map(({ partition, message }) => (
              <li key={partition}>
                Partition {partition}: {message}
              </li>
            ))}
          </ul>
        </Notice>
      )}
      {omitted.map((omission) => (
        <Notice key={omission.reason} tone={omission.reason === 'missing-field' ? 'info' : 'warning'}>
          {SUMMARIES[omission.reason](omission.count)} <FirstOccurrence topic={topic} omission={omission} />
        </Notice>
      ))}
    </>
  );
}

function FirstOccurrence({
  topic,
  omission,
}: {
  readonly topic: string;
  readonly omission: Omission;
}): VNode {
  const view = useRecordView();
  const { reason, partition, offset, message } = omission;
  const position = `partition ${partition}, offset ${offset}`;
  if (reason === 'deleted' || reason === 'truncated') return <>This starts at {position}.</>;
  if (reason === 'open-transaction')
    return (
      <>
        It starts at {position}. <a href={topicLink(topic, 'transactions')}>View the transaction</a>, or
        select Uncommitted to read past it.
      </>
    );
  const link = withQuery(recordPath({ topic, partition, offset }), recordLinkParams(view));
  return (
    <>
      For example, <a href={link}>{position}</a>: {message}
    </>
  );
}

interface ReadErrorProps {
  readonly error: Pick<ApiError, 'status' | 'code' | 'message'>;
  readonly filter: string;
  readonly onRetry: () => void;
}

/** Marks the position of an error in the filter. */
export function ReadError({ error, filter, onRetry }: ReadErrorProps): VNode {
  if (error.code !== 'INVALID_FILTER') return <ErrorState error={error} onRetry={onRetry} />;
  const [, line, column] = /at line (\d+), column (\d+)\.?$/.exec(error.message) ?? [];
  const source = filter.split('\n')[Number(line) - 1];
  const index = Number(column) - 1;
  const token = /^(\w+|.)/u.exec(source?.slice(index) ?? '')?.[0] ?? ' ';
  return (
    <Notice tone="danger">
      {error.message}
      {source !== undefined && (
        <div class="mono records-error-source">
          {source.slice(0, index)}
          <mark>{token}</mark>
          {source.slice(index + token.length)}
        </div>
      )}
    </Notice>
  );
}
