import type { Omission } from '../../../src/gateway/api/records/model.ts';

/** Totals the omissions of consecutive requests. Only the latest one knows whether a transaction is open. */
export function addOmissions(earlier: readonly Omission[], latest: readonly Omission[]): Omission[] {
  const totals = new Map(earlier.map((omission) => [omission.reason, omission]));
  totals.delete('open-transaction');
  for (const omission of latest) {
    const first = totals.get(omission.reason);
    totals.set(omission.reason, first ? { ...first, count: first.count + omission.count } : omission);
  }
  return [...totals.values()];
}
