/**
 * Each profile is stored as `profiles/NAME.properties` in the user's config directory. The file `profile`
 * holds the name of the current one.
 */
import { join } from 'node:path';
import { BrokerError } from '../../base/broker-error.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { formatProperties } from '../../config/sources/properties.ts';
import {
  deleteUserFile,
  listUserFiles,
  readUserFile,
  userDirectory,
  writeUserFile,
} from '../../io/process/user-files.ts';
import { UsageError } from '../command-options.ts';
import { type ClientProperties, parseClientProperties } from './client-properties.ts';

const SUFFIX = '.properties';
const NAME_PATTERN = /^[A-Za-z0-9_][A-Za-z0-9._-]{0,99}$/;

export class ProfileStore {
  readonly #directory: string;

  constructor(directory: string = userDirectory('odradek')) {
    this.#directory = directory;
  }

  /**
   * Returns the profile names in alphabetical order.
   * @throws BrokerError
   */
  list(): string[] {
    return this.#wrapReadError(() =>
      listUserFiles(join(this.#directory, 'profiles'))
        .filter((file) => file.endsWith(SUFFIX))
        .map((file) => file.slice(0, -SUFFIX.length))
        .filter((name) => NAME_PATTERN.test(name))
        .sort(),
    );
  }

  /**
   * Returns the name of the current profile, or null if none is set.
   * @throws BrokerError
   */
  current(): string | null {
    const name = this.#wrapReadError(() => readUserFile(this.#currentPath)?.toString('utf8').trim() ?? '');
    return name === '' ? null : name;
  }

  /**
   * @throws UsageError if the profile does not exist
   * @throws BrokerError if it cannot be read
   */
  read(name: string): ClientProperties {
    const path = this.path(name);
    const content = this.#wrapReadError(() => readUserFile(path));
    if (content !== null) return parseClientProperties(content, path);
    const names = this.list();
    const nearest = nearestName(name, names);
    if (names.length === 0)
      throw new UsageError(`profile ${name} does not exist; create it with "odradek profile create ${name}"`);
    const suggestion =
      nearest === null ? `; available profiles: ${names.join(', ')}` : ` (did you mean ${nearest}?)`;
    throw new UsageError(`profile ${name} does not exist${suggestion}`);
  }

  /**
   * @throws UsageError if the name is invalid
   * @throws BrokerError if the profile cannot be read
   */
  has(name: string): boolean {
    const path = this.path(name);
    return this.#wrapReadError(() => readUserFile(path)) !== null;
  }

  /**
   * Creates or overwrites a profile.
   * @throws UsageError, BrokerError
   */
  write(name: string, properties: ClientProperties): void {
    const path = this.path(name);
    this.#wrapWriteError(() => writeUserFile(path, formatProperties(properties)));
  }

  /**
   * Deletes an existing profile, and unsets the current profile if it was this one.
   * @throws UsageError, BrokerError
   */
  delete(name: string): void {
    // Throws if the profile does not exist or cannot be parsed.
    this.read(name);
    this.#wrapWriteError(() => deleteUserFile(this.path(name)));
    if (this.current() === name) this.use(null);
  }

  /**
   * Sets the current profile, or unsets it if `name` is null.
   * @throws UsageError if the profile does not exist
   * @throws BrokerError if a file cannot be read or written
   */
  use(name: string | null): void {
    if (name !== null) this.read(name);
    this.#wrapWriteError(() => {
      if (name === null) deleteUserFile(this.#currentPath);
      else writeUserFile(this.#currentPath, `${name}\n`);
    });
  }

  /**
   * Returns the path of a profile's file.
   * @throws UsageError if the name is invalid
   */
  path(name: string): string {
    if (NAME_PATTERN.test(name)) return join(this.#directory, 'profiles', name + SUFFIX);
    throw new UsageError(
      `invalid profile name "${name}": use up to 100 letters, digits, ".", "_" and "-", starting with a ` +
        'letter, digit or "_"',
    );
  }

  get #currentPath(): string {
    return join(this.#directory, 'profile');
  }

  #wrapReadError<T>(read: () => T): T {
    try {
      return read();
    } catch (cause) {
      throw new BrokerError('FILE_UNREADABLE', `Cannot read the profiles in ${this.#directory}`, { cause });
    }
  }

  #wrapWriteError(write: () => void): void {
    try {
      write();
    } catch (cause) {
      throw new BrokerError('FILE_UNWRITABLE', `Cannot write the profiles in ${this.#directory}`, { cause });
    }
  }
}
