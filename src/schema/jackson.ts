/**
 * Prints JSON the way Jackson does. Schemas are identified by their text, so one that is registered again
 * must match, character for character, what a Java registry stored.
 */
import { SchemaError } from './format.ts';
import { excerpt, type Json, type JsonNumber, printJson } from './json-tree.ts';

/** The largest exponent that `parseJson` reads. */
const MAX_EXPONENT = 999_999_999;

/** @param printFraction prints the numbers that have a fraction or an exponent */
export function printLikeJackson(json: Json, printFraction: (number: JsonNumber) => string): string {
  const text = printJson(json, (number) => {
    if (!number.isIntegerLiteral) return printFraction(number);
    return number.literal === '-0' ? '0' : number.literal;
  });
  // Every escape is matched so that an escaped backslash is not mistaken for the start of one.
  return text.replace(/\\(?:u(00[01][a-f])|.)/g, (escape, hex?: string) =>
    hex === undefined ? escape : `\\u${hex.toUpperCase()}`,
  );
}

/** Java's `Double.toString`. Jackson quotes the values that JSON cannot represent. */
export function printDouble(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  if (Object.is(value, -0)) return '-0.0';
  const withFraction = (digits: string): string => (digits.includes('.') ? digits : `${digits}.0`);
  const magnitude = Math.abs(value);
  if (magnitude === 0 || (magnitude >= 1e-3 && magnitude < 1e7)) return withFraction(String(value));
  const [digits = '', exponent] = value.toExponential().split('e');
  return `${withFraction(digits)}E${Number(exponent)}`;
}

/** Java's `BigDecimal.toString`, which keeps every digit, including trailing zeros. */
export function printBigDecimal(number: JsonNumber): string {
  const { isNegative, digits, exponent } = number.decimal();
  const sign = isNegative && digits !== '0' ? '-' : '';
  const integerDigits = digits.length + exponent;
  if (exponent === 0) return sign + digits;
  if (exponent < 0 && integerDigits > 0) {
    return `${sign}${digits.slice(0, integerDigits)}.${digits.slice(integerDigits)}`;
  }
  if (exponent < 0 && integerDigits > -6) return `${sign}0.${'0'.repeat(-integerDigits)}${digits}`;
  if (Math.abs(integerDigits - 1) > MAX_EXPONENT)
    throw new SchemaError('SCHEMA_INVALID', `The exponent of ${excerpt(number)} is out of range`);
  const fraction = digits.length > 1 ? `.${digits.slice(1)}` : '';
  return `${sign}${digits[0]}${fraction}E${integerDigits > 0 ? '+' : ''}${integerDigits - 1}`;
}
