/**
 * Records the throttle configs set by `--throttle` in a per-cluster file, so that a later
 * command can revert exactly those. The cluster does not track who set a config.
 */
import type { ThrottleConfig } from '../../client/admin/replication-throttles.ts';
import { deleteUserFile, readUserFile, userDirectory, writeUserFile } from '../../io/process/user-files.ts';
import type { Session } from '../session.ts';

/**
 * The journal of one cluster. If its file cannot be read or written, a note is printed and the journal is
 * kept in memory for the current command only.
 */
export class ThrottleJournal {
  readonly #session: Session;
  readonly #path: string;
  #configs: readonly ThrottleConfig[] = [];

  private constructor(session: Session, clusterId: string) {
    this.#session = session;
    this.#path = `${userDirectory('odradek')}/throttles/${encodeURIComponent(clusterId)}.json`;
    try {
      const stored: unknown = JSON.parse(readUserFile(this.#path)?.toString() ?? '[]');
      if (Array.isArray(stored)) this.#configs = stored;
    } catch (error) {
      session.note(`Ignoring ${this.#path}: ${String(error)}`);
    }
  }

  static async open(session: Session): Promise<ThrottleJournal> {
    const { clusterId } = await session.admin.describeCluster();
    return new ThrottleJournal(session, clusterId ?? 'unknown');
  }

  get configs(): readonly ThrottleConfig[] {
    return this.#configs;
  }

  save(configs: readonly ThrottleConfig[]): void {
    this.#configs = configs;
    try {
      if (configs.length === 0) deleteUserFile(this.#path);
      else writeUserFile(this.#path, `${JSON.stringify(configs)}\n`);
    } catch (error) {
      this.#session.note(`Cannot update ${this.#path}: ${String(error)}`);
    }
  }
}
