import { EXPECTED_ENCODING, findEncoding } from '../base/text.ts';
import { UsageError } from './command-options.ts';

/**
 * Returns the canonical name of an encoding.
 * @throws UsageError
 */
export function parseEncoding(option: string, name: string): string {
  const encoding = findEncoding(name);
  if (encoding === null) throw new UsageError(`unknown ${option} "${name}": ${EXPECTED_ENCODING}`);
  return encoding;
}
