/** Keys and values that a produce request gives as JSON objects or arrays. */
import { SchemaError } from '../../../../schema/format.ts';
import { type JsonObject, parseJson, printJson } from '../../../../schema/json-tree.ts';
import type { PayloadInput, ProduceRecord } from './model.ts';
import { invalidRecord } from './payload-encoder.ts';

export type FlatRecord = Omit<ProduceRecord, 'key' | 'value'> & Record<'key' | 'value', PayloadInput>;

/**
 * Replaces nested JSON with its text. It is read again from the request, because `JSON.parse` has rounded
 * its numbers.
 * @param records the validated records of `bodyText`
 * @throws ApiError
 */
export function flattenRecords(records: readonly ProduceRecord[], bodyText: string): FlatRecord[] {
  let exactRecords: JsonObject[] | undefined;
  return records.map((record, i) => {
    const flatten = (part: 'key' | 'value'): PayloadInput => {
      const input = record[part] ?? null;
      if (isFlat(input)) return input;
      exactRecords ??= parseRecords(bodyText);
      return printJson(exactRecords[i]?.get(part) ?? null);
    };
    return { ...record, key: flatten('key'), value: flatten('value') };
  });
}

function isFlat(input: ProduceRecord['value']): input is PayloadInput {
  return input === null || typeof input === 'string' || 'encoding' in input;
}

function parseRecords(bodyText: string): JsonObject[] {
  try {
    return (parseJson(bodyText, 'VALUE_INVALID') as JsonObject).get('records') as JsonObject[];
  } catch (error) {
    throw error instanceof SchemaError ? invalidRecord('records', error.message) : error;
  }
}
