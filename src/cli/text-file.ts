import { BrokerError } from '../base/broker-error.ts';
import { decodePropertiesFile } from '../config/sources/properties.ts';
import { readSmallFile } from '../io/process/process.ts';

/**
 * Reads the text file given by a command-line option, accepting the same encodings as properties files.
 * @throws BrokerError `FILE_UNREADABLE`
 */
export function readTextFile(path: string, option: string): string {
  try {
    return decodePropertiesFile(readSmallFile(path));
  } catch (cause) {
    throw new BrokerError('FILE_UNREADABLE', `Cannot read ${path} (${option})`, { cause });
  }
}
