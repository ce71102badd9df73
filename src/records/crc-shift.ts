/** Arithmetic on CRC-32C values, which are polynomials over GF(2) whose highest bit is the term x^0. */

const POLYNOMIAL = 0x82f63b78;
/** x^8: multiplying by it advances a CRC over one zero byte. */
const ONE_BYTE = 0x0080_0000;
/** Element `256 * i + n` advances a CRC over `n * 256 ** i` zero bytes. */
let powers: Int32Array | undefined;

/**
 * Given the XOR of the CRCs of two prefixes of equal length, returns the XOR of their CRCs after the same
 * `suffixBytes` bytes have been appended to both. Takes logarithmic time.
 */
export function shiftCrcDifference(difference: number, suffixBytes: number): number {
  let result = difference;
  powers ??= buildPowers();
  for (let rest = suffixBytes, row = 0; rest > 0; rest >>>= 8, row += 256)
    if ((rest & 0xff) !== 0) result = multiply(result, powers[row + (rest & 0xff)] as number);
  return result >>> 0;
}

function buildPowers(): Int32Array {
  const table = new Int32Array(4 * 256);
  for (let row = 0, power = ONE_BYTE; row < table.length; row += 256) {
    const unit = power;
    for (let n = 1; n < 256; n++, power = multiply(power, unit)) table[row + n] = power;
  }
  return table;
}

function multiply(a: number, b: number): number {
  let product = 0;
  for (let bits = a | 0, term = b | 0; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1));
  }
  return product;
}
