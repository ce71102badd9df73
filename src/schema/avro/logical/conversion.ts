import type { Json } from '../../json-tree.ts';

/** Converts between a logical type's JSON and the value of its underlying type, as `WireType` defines it. */
export interface Conversion {
  /** Completes the sentence "expected ...". */
  readonly expected: string;
  /** JSON text. */
  readonly sample: string;
  /** Returns JSON text, or null if the value is out of range and is shown as its underlying type. */
  print(value: unknown): string | null;
  /** Returns undefined unless the JSON is exactly representable. */
  parse(json: Json): unknown;
  /** Only for decimals: whether the bytes are a valid value. */
  readonly isValidDecimal?: (bytes: Buffer) => boolean;
}

/** Defines a logical type whose JSON is a string. Both functions return undefined for an invalid value. */
export function textConversion<T>(
  name: string,
  example: string,
  {
    print,
    parse,
  }: { readonly print: (value: T) => string | undefined; readonly parse: (text: string) => T | undefined },
): Conversion {
  return {
    expected: `${name} such as "${example}"`,
    sample: `"${example}"`,
    print(value) {
      const text = print(value as T);
      return text === undefined ? null : JSON.stringify(text);
    },
    parse: (json) => (typeof json === 'string' ? parse(json) : undefined),
  };
}
