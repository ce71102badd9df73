import type { Random } from '../../src/base/random.ts';
import type { Disk } from '../../src/io/disk.ts';
import { type DiskFault, DiskFaults, type DiskOperation } from '../virtual/disk-faults.ts';
import { VirtualDisk, type VirtualDiskOptions } from '../virtual/disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';

/** `kill` ends only the process; `power` also loses unflushed data. */
export type CrashKind = 'kill' | 'power';

/** Operations that modify the disk. These are the only points at which a crash yields a distinct state. */
const MODIFYING_OPERATIONS: ReadonlySet<DiskOperation> = new Set<DiskOperation>([
  'open',
  'append',
  'rollback',
  'write',
  'truncate',
  'flush',
  'flushDirectory',
  'rename',
  'remove',
  'makeDirectory',
]);

/**
 * A virtual disk that can crash the machine at the n-th modifying operation from now, interrupting the broker
 * mid-task.
 */
export class MachineDisk extends VirtualDisk {
  override readonly faults: CrashInjector;

  constructor(options: VirtualDiskOptions & { readonly random: Random }) {
    super(options);
    this.faults = new CrashInjector(options.random.fork());
  }

  /**
   * Returns a view of the disk that is valid until the next crash. Microtasks of a crashed process may still
   * be queued, and must not touch the next process's files.
   */
  forProcess(): Disk {
    const { boot } = this;
    return new Proxy(this, {
      get(disk, name) {
        const value: unknown = Reflect.get(disk, name);
        if (typeof value !== 'function') return value;
        if (disk.boot !== boot) throw new MachineDown(`the process has crashed: ${String(name)}`);
        return value.bind(disk) as unknown;
      },
    });
  }

  /** Whether operations may currently fail, including for lack of space. */
  get isFaulty(): boolean {
    return this.faults.hasActiveFaults || this.capacityBytes === 0 || this.isFull !== null;
  }
}

/** Adds crash injection to `DiskFaults`. */
class CrashInjector extends DiskFaults {
  #armed: { remaining: number; readonly kind: CrashKind } | null = null;
  /** Set when an armed crash fires. Every later operation throws until `clearCrash`. */
  pendingCrash: CrashKind | null = null;
  #activeCount = 0;
  /** The modifying operations so far, in order, formatted as `operation file-kind`. */
  readonly operations: string[] = [];

  get hasActiveFaults(): boolean {
    return this.#activeCount > 0;
  }

  override add(fault: DiskFault): () => void {
    const remove = super.add(fault);
    let removed = false;
    this.#activeCount++;
    return () => {
      if (!removed) this.#activeCount--;
      removed = true;
      remove();
    };
  }

  /** Schedules a crash at the n-th modifying operation from now, replacing any armed crash. */
  arm(n: number, kind: CrashKind): void {
    this.#armed = { remaining: n, kind };
  }

  disarm(): void {
    this.#armed = null;
  }

  /** Called when the machine is back up. */
  clearCrash(): void {
    this.pendingCrash = null;
  }

  override trigger(operation: DiskOperation, path: string): string | null {
    const armed = this.#armed;
    const isModifying = MODIFYING_OPERATIONS.has(operation);
    if (isModifying && this.pendingCrash === null) this.operations.push(`${operation} ${fileKindOf(path)}`);
    if (armed !== null && isModifying && --armed.remaining <= 0) {
      this.#armed = null;
      this.pendingCrash = armed.kind;
    }
    if (this.pendingCrash !== null) throw new MachineDown(`the machine is down: ${operation} ${path}`);
    return super.trigger(operation, path);
  }
}

/**
 * Strips topic names and numbers from a path, giving for example `topic/.log`, `topic-delete/` or
 * `recovery-point-offset-checkpoint.tmp`.
 */
function fileKindOf(path: string): string {
  return path
    .replace(/^\/data\/?/, '')
    .replace(/topic-\d+-\d+\.[0-9a-f]+-(\w+)/, 'topic-$1')
    .replace(/topic-\d+-\d+/, 'topic')
    .replace(/\d{20}(-\d{10})?/, '');
}
