import { BrokerError } from '../base/broker-error.ts';
import { decodeText } from '../base/text.ts';
import { readSmallFile } from '../io/process/process.ts';

/**
 * Reads the text file given by a command-line option.
 * @throws BrokerError `FILE_UNREADABLE`, or `USAGE` if it is not UTF-8 and has no byte order mark
 */
export function readTextFile(path: string, option: string): string {
  let content: Buffer;
  try {
    content = readSmallFile(path);
  } catch (cause) {
    throw new BrokerError('FILE_UNREADABLE', `Cannot read ${path} (${option})`, { cause });
  }
  return decodeText(content, `${path} (${option})`);
}
