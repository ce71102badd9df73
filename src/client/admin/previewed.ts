/**
 * A confirmed action carries the facts that its preview showed. It compares them with the cluster's current
 * state before its first change, and fails if one of them differs, so that the user can preview it again.
 */
import { BrokerError } from '../../base/broker-error.ts';

export type StalePreviewCode = 'OFFSET_MOVED' | 'RECORD_CHANGED' | 'PREVIEW_CHANGED';

/** The action has changed nothing. */
export class StalePreviewError extends BrokerError {
  /** @param change a clause such as `Topic orders was recreated` */
  constructor(change: string, code: StalePreviewCode = 'PREVIEW_CHANGED') {
    super(code, `${change} since the preview. Nothing was changed.`);
  }
}

/**
 * @param previewed undefined if the caller has not seen a preview of this fact
 * @throws StalePreviewError
 */
export function requireUnchanged<T extends string | number | null>(
  subject: string,
  previewed: T | undefined,
  current: T,
  code?: StalePreviewCode,
): void {
  if (previewed === undefined || previewed === current) return;
  throw new StalePreviewError(
    `${subject} has changed from ${previewed ?? 'none'} to ${current ?? 'none'}`,
    code,
  );
}

/**
 * For a list such as that of the risks, from which an item may disappear without harm.
 * @throws StalePreviewError
 */
export function requireNoneAdded(
  noun: string,
  previewed: readonly string[],
  current: readonly string[],
): void {
  const [added] = new Set(current).difference(new Set(previewed));
  if (added !== undefined) throw new StalePreviewError(`A new ${noun} (${added}) has appeared`);
}
