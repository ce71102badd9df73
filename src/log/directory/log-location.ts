import { intern } from '../../base/intern.ts';

/**
 * The path of a partition directory. All components of a log share one instance, so they all see a rename
 * immediately.
 */
export class LogLocation {
  /** The two parts are shared with other logs and with the maps that use the name as a key. */
  #parent = '';
  #name = '';

  constructor(path: string) {
    this.path = path;
  }

  /** Absolute path. */
  get path(): string {
    return this.#parent + this.#name;
  }

  set path(path: string) {
    const nameStart = path.lastIndexOf('/') + 1;
    this.#parent = intern(path.slice(0, nameStart));
    this.#name = intern(path.slice(nameStart));
  }
}
