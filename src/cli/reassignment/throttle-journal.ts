/**
 * Records the throttle configs set by `--throttle` in a per-cluster file, so that a later command can revert
 * exactly those. Used if a controller cannot do that itself.
 */
import type { ThrottleConfig } from '../../client/admin/replication-throttles.ts';
import type { ClientPorts } from '../../client/cluster.ts';
import { deleteUserFile, readUserFile, userDirectory, writeUserFile } from '../../io/process/user-files.ts';
import type { Session } from '../session.ts';

export type ThrottleSession = Pick<Session, 'admin' | 'note' | 'timeoutMs'> & { readonly ports: ClientPorts };

export interface JournalEntry extends ThrottleConfig {
  /**
   * Set while the reassignments are being submitted, when the cluster still looks idle. It is an epoch time,
   * so that it expires if the command is killed.
   */
  readonly submittingUntilMs?: number | undefined;
}

/**
 * The journal of one cluster. If its file cannot be read or written, a note is printed and the journal is
 * kept in memory for the current command only.
 */
export class ThrottleJournal {
  readonly #session: ThrottleSession;
  readonly #path: string;
  /** Null while the file is usable. */
  #inMemory: readonly JournalEntry[] | null = null;

  private constructor(session: ThrottleSession, clusterId: string) {
    this.#session = session;
    this.#path = `${userDirectory('odradek')}/throttles/${encodeURIComponent(clusterId)}.json`;
  }

  static async open(session: ThrottleSession): Promise<ThrottleJournal> {
    const { clusterId } = await session.admin.describeCluster();
    return new ThrottleJournal(session, clusterId ?? 'unknown');
  }

  /** Reads the file each time, because another command may have changed the throttle. */
  read(): readonly JournalEntry[] {
    if (this.#inMemory !== null) return this.#inMemory;
    try {
      const stored: unknown = JSON.parse(readUserFile(this.#path)?.toString() ?? '[]');
      return Array.isArray(stored) ? stored : [];
    } catch (error) {
      this.#session.note(`Ignoring ${this.#path}: ${String(error)}`);
      this.#inMemory = [];
      return [];
    }
  }

  save(entries: readonly JournalEntry[]): void {
    try {
      if (entries.length === 0) deleteUserFile(this.#path);
      else writeUserFile(this.#path, `${JSON.stringify(entries)}\n`);
      this.#inMemory = null;
    } catch (error) {
      if (this.#inMemory === null) this.#session.note(`Cannot update ${this.#path}: ${String(error)}`);
      this.#inMemory = entries;
    }
  }
}
