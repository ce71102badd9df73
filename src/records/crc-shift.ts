/** Arithmetic on CRC-32C values, which are polynomials over GF(2) whose highest bit is the term x^0. */

const POLYNOMIAL = 0x82f63b78;
/** x^8: multiplying by it advances a CRC over one zero byte. */
const ONE_BYTE = 0x0080_0000;

/**
 * Given the XOR of the CRCs of two prefixes of equal length, returns the XOR of their CRCs after the same
 * `suffixBytes` bytes have been appended to both. Takes logarithmic time.
 */
export function shiftCrcDifference(difference: number, suffixBytes: number): number {
  let result = difference;
  for (let rest = suffixBytes, power = ONE_BYTE; rest > 0; rest >>>= 1, power = multiply(power, power))
    if ((rest & 1) !== 0) result = multiply(result, power);
  return result >>> 0;
}

function multiply(a: number, b: number): number {
  let product = 0;
  for (let bits = a | 0, term = b | 0; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1));
  }
  return product;
}
