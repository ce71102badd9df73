import fs from 'node:fs';
import { createRequire } from 'node:module';
import type * as sqlite from 'node:sqlite';
import type { FileLock } from '../disk/file-operations.ts';
import { FILE_MODE } from '../disk/permissions.ts';

/** SQLite's result code when another process holds the lock. */
const SQLITE_BUSY = 5;

/**
 * Takes a record lock on a file without the addon. Node does not expose `fcntl`, but its bundled SQLite uses
 * that call to lock database files (`LockFileEx` on Windows, as Java does). An empty file is a valid
 * database, and an exclusive transaction write-locks part of its byte range. Apache Kafka locks the whole
 * range of `.lock`, so the two locks conflict. Nothing is written to the file.
 *
 * The lock belongs to the process and is dropped when the process closes any descriptor for the file, so no
 * other code may open it.
 * @returns null if another process holds the lock
 * @throws Error with an errno `code`; `ENOTSUP` if Node was built without SQLite
 */
export function lockWithSqlite(path: string): FileLock | null {
  const { DatabaseSync } = loadSqlite();
  // SQLite would create the file with mode 0644.
  if (!fs.existsSync(path)) fs.closeSync(fs.openSync(path, 'a', FILE_MODE));
  let database: sqlite.DatabaseSync | null = null;
  try {
    database = new DatabaseSync(path);
    // An in-memory journal avoids creating an empty `.lock-journal` file.
    database.exec('PRAGMA journal_mode = MEMORY; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE');
  } catch (error) {
    database?.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return null;
    throw Object.assign(new Error(`cannot use the lock file: ${String(error)}`, { cause: error }), {
      code: 'ENOLCK',
    });
  }
  const lockedDatabase = database;
  let released = false;
  return {
    release: () => {
      if (released) return;
      released = true;
      lockedDatabase.close();
    },
  };
}

function loadSqlite(): typeof sqlite {
  try {
    return createRequire(import.meta.url)('node:sqlite') as typeof sqlite;
  } catch (error) {
    throw Object.assign(
      new Error('file locking requires the native addon or a Node build with SQLite', { cause: error }),
      {
        code: 'ENOTSUP',
      },
    );
  }
}
