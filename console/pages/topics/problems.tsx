/** Reports partial results and partial failures. */
import type { VNode } from 'preact';
import type { ErrorBody } from '../../../src/gateway/api/common.ts';
import { formatCount, formatInt } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';

type Problem = ErrorBody['error'];

const MAX_WARNINGS = 3;

export function Warnings({ warnings }: { readonly warnings: readonly Problem[] }): VNode | null {
  // Few users may describe the cluster, and a missing size is no cause for alarm.
  const failures = warnings.filter(({ code }) => code !== 'CLUSTER_AUTHORIZATION_FAILED');
  if (failures.length === 0) return null;
  return (
    <Notice tone="warning">
      <strong>Some information is unavailable.</strong>
      {failures.slice(0, MAX_WARNINGS).map(({ message }) => (
        <div key={message}>{message}</div>
      ))}
      {failures.length > MAX_WARNINGS && <div>And {formatInt(failures.length - MAX_WARNINGS)} more.</div>}
    </Notice>
  );
}

/** @throws Error if the change failed for some partitions, which keeps its dialog open */
export function checkResults(results: readonly { readonly error: Problem | null }[]): void {
  const errors = results.flatMap(({ error }) => error ?? []);
  if (errors.length === 0) return;
  const counts = `${formatCount(results.length - errors.length, 'partition')} and failed for ${formatInt(errors.length)}`;
  throw new Error(`The change succeeded for ${counts}. First error: ${errors[0]?.message}`);
}
