import { useLayoutEffect, useState } from 'preact/hooks';
import type { Option } from '../../../ui/form.tsx';

export function labelled<T extends string>(
  labels: Readonly<Record<T, string>>,
): { value: T; label: string }[] {
  return (Object.keys(labels) as T[]).map((value) => ({ value, label: labels[value] }));
}

export function partitionOptions(count: number, anyLabel: string): Option<string>[] {
  return [{ value: '', label: anyLabel }, ...Array.from({ length: count }, (_, index) => String(index))];
}

/** Text that is being edited, which is reset when the value in the URL changes. */
export function useDraft(value: string): [string, (draft: string) => void] {
  const [draft, setDraft] = useState(value);
  useLayoutEffect(() => setDraft(value), [value]);
  return [draft, setDraft];
}
