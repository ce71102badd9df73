import { type FileHandle, mkdir, open, readdir, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join, resolve, sep } from 'node:path';
import { type DirectoryStoreConfig, ObjectStoreError } from '../../object-store.ts';
import { DIRECTORY_MODE, FILE_MODE, restrictTree } from '../disk/permissions.ts';
import { systemCode } from '../system-code.ts';

export const PARTIAL_SUFFIX = '.partial-upload';
/** An attempt fails only if another deletion removes a directory between two system calls. */
const MAX_CREATE_ATTEMPTS = 100;

/** NFS reports ESTALE for a directory that another client has removed. */
export function isMissing(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR', 'ESTALE'].includes(systemCode(error));
}

/**
 * The directories of a store, which exist only while they contain files. Processes need no lock to share
 * them: `rmdir` removes only an empty directory, and `create` starts over if it loses one.
 */
export class DirectoryTree {
  readonly root: string;
  #mustRestrict: boolean;

  constructor({ root, restrictsAccess = false }: DirectoryStoreConfig) {
    this.#mustRestrict = restrictsAccess;
    this.root = resolve(root);
  }

  /** @throws ObjectStoreError if the key could escape the root, or name the same file as another key */
  pathOf(key: string): string {
    const isInvalid = (name: string): boolean =>
      /^\.{0,2}$/.test(name) || name.includes('\0') || name.includes(sep);
    if (key.split('/').some(isInvalid) || key.endsWith(PARTIAL_SUFFIX))
      throw new ObjectStoreError('denied', `Invalid object key ${JSON.stringify(key)} for ${this.root}`);
    return join(this.root, key);
  }

  /** Throws unless `error` means that a path is missing from a store that exists. */
  async tolerateMissing(error: unknown): Promise<void> {
    if (!isMissing(error)) throw error;
    try {
      if ((await stat(this.root)).isDirectory()) return;
    } catch (rootError) {
      if (!isMissing(rootError)) throw rootError;
    }
    throw new ObjectStoreError('no-bucket', `Remote storage directory ${this.root} does not exist`);
  }

  /** Creates a file and its directories, but never the root. */
  async create(path: string): Promise<FileHandle> {
    for (let attempt = 1; ; attempt++) {
      try {
        if (attempt > 1) await this.#makeDirectory(dirname(path));
        if (this.#mustRestrict) await this.#restrict();
        return await open(path, 'wx', FILE_MODE);
      } catch (error) {
        if (attempt === MAX_CREATE_ATTEMPTS) throw error;
        await this.tolerateMissing(error);
      }
    }
  }

  /** Flushes all directories above a file, because whichever process created them may not have done so. */
  async flushParents(path: string): Promise<void> {
    for (let child = path; child !== this.root; child = dirname(child)) await this.#flush(dirname(child));
  }

  async remove(path: string): Promise<void> {
    await unlink(path).catch((error: unknown) => this.tolerateMissing(error));
    await this.#flush(await this.prune(dirname(path)));
  }

  /** Removes a directory and its parents as far as they are empty. Returns the first that remains. */
  async prune(directory: string): Promise<string> {
    if (directory === this.root) return directory;
    const isGone = await rmdir(directory).then(() => true, isMissing);
    return isGone ? this.prune(dirname(directory)) : directory;
  }

  /**
   * Yields the keys of the matching files in order, including partial uploads. Also yields each directory
   * that it visits, with a trailing slash, after its contents.
   */
  async *walk(prefix: string, afterKey: string): AsyncGenerator<string> {
    const parent = prefix.slice(0, prefix.lastIndexOf('/') + 1);
    const path = parent === '' ? this.root : this.pathOf(parent.slice(0, -1));
    const entries = await readdir(path, { withFileTypes: true }).catch((error: unknown) =>
      this.tolerateMissing(error),
    );
    const keys = (entries ?? [])
      // NFS renames a deleted file that is still open, and only root can read a volume's lost+found.
      .filter(({ name }) => !/^(\.nfs[\da-f]+|lost\+found)$/.test(name))
      .map((entry) => `${parent}${entry.name}${entry.isDirectory() ? '/' : ''}`)
      .filter((key) => key.startsWith(prefix));
    for (const key of keys.sort()) {
      if (key.endsWith('/') && (key > afterKey || afterKey.startsWith(key))) yield* this.walk(key, afterKey);
      else if (key > afterKey) yield key;
    }
    if (parent !== '') yield parent;
  }

  async #restrict(): Promise<void> {
    // A hung or missing mount fails here, before the synchronous calls.
    await stat(this.root);
    restrictTree(this.root);
    this.#mustRestrict = false;
  }

  async #makeDirectory(path: string): Promise<void> {
    if (path === this.root) return;
    await this.#makeDirectory(dirname(path));
    await mkdir(path, DIRECTORY_MODE).catch((error: unknown) => {
      if (systemCode(error) !== 'EEXIST') throw error;
    });
  }

  async #flush(directory: string): Promise<void> {
    if (process.platform === 'win32') return;
    try {
      const handle = await open(directory, 'r');
      try {
        await handle.sync();
      } finally {
        await handle.close();
      }
    } catch (error) {
      // Some network file systems cannot flush a directory.
      if (systemCode(error) !== 'EINVAL') await this.tolerateMissing(error);
    }
  }
}
