/** Keys and values that a produce request gives as JSON objects or arrays. */
import { childrenOf, compactJson } from '../../../../topic-data/write/file/json-text.ts';
import type { PayloadInput, ProduceRecord } from './model.ts';

export type FlatRecord = Omit<ProduceRecord, 'key' | 'value'> & Record<'key' | 'value', PayloadInput>;

/**
 * Replaces nested JSON with its text. It is read again from the request, because `JSON.parse` has rounded
 * its numbers and dropped its repeated keys.
 * @param records the validated records of `bodyText`
 */
export function flattenRecords(records: readonly ProduceRecord[], bodyText: string): FlatRecord[] {
  let recordTexts: string[] | undefined;
  return records.map((record, i) => {
    const flatten = (part: 'key' | 'value'): PayloadInput => {
      const input = record[part] ?? null;
      if (isFlat(input)) return input;
      recordTexts ??= childrenOf(memberOf(bodyText, 'records')).map(({ text }) => text);
      return compactJson(memberOf(recordTexts[i] ?? '', part));
    };
    return { ...record, key: flatten('key'), value: flatten('value') };
  });
}

function isFlat(input: ProduceRecord['value']): input is PayloadInput {
  return input === null || typeof input === 'string' || 'encoding' in input;
}

/** Of repeated keys, `JSON.parse` has chosen the last. */
function memberOf(json: string, name: string): string {
  return childrenOf(json).findLast(({ key }) => key === name)?.text ?? '';
}
