import type { Random } from '../src/base/random.ts';
import type { Disk } from '../src/io/disk.ts';
import { type DiskFault, DiskFaults, type DiskOperation } from './virtual/disk-faults.ts';
import { VirtualDisk, type VirtualDiskOptions } from './virtual/disk.ts';
import { MachineDown } from './virtual/machine-down.ts';

/** `kill` ends only the process; `power` also loses unflushed data. */
export type CrashKind = 'kill' | 'power';

/** Operations that modify the disk. These are the only points at which a crash yields a distinct state. */
const CHANGING: ReadonlySet<DiskOperation> = new Set<DiskOperation>([
  'open',
  'append',
  'cut',
  'write',
  'truncate',
  'flush',
  'flushDirectory',
  'rename',
  'remove',
  'makeDirectory',
]);

/**
 * A virtual disk that can crash the machine at the n-th operation from now, interrupting the broker mid-task.
 */
export class MachineDisk extends VirtualDisk {
  override readonly faults: CountingFaults;

  constructor(options: VirtualDiskOptions & { readonly random: Random }) {
    super(options);
    this.faults = new CountingFaults(options.random.fork());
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
    return this.faults.inForce || this.capacityBytes === 0 || this.isFull !== null;
  }
}

/** Adds crash injection to `DiskFaults`. */
class CountingFaults extends DiskFaults {
  #armed: { left: number; readonly kind: CrashKind } | null = null;
  /** Set when an armed crash fires. Every later operation throws until `clearCrash`. */
  down: CrashKind | null = null;
  #inForce = 0;
  /** The modifying operations so far, in order, formatted as `operation file-kind`. */
  readonly operations: string[] = [];

  get inForce(): boolean {
    return this.#inForce > 0;
  }

  override add(fault: DiskFault): () => void {
    const lift = super.add(fault);
    let lifted = false;
    this.#inForce++;
    return () => {
      if (!lifted) this.#inForce--;
      lifted = true;
      lift();
    };
  }

  /** Schedules a crash at the n-th modifying operation from now, replacing any armed crash. */
  arm(n: number, kind: CrashKind): void {
    this.#armed = { left: n, kind };
  }

  disarm(): void {
    this.#armed = null;
  }

  /** Called when the machine is back up. */
  revive(): void {
    this.down = null;
  }

  override strike(operation: DiskOperation, path: string): string | null {
    const armed = this.#armed;
    const changes = CHANGING.has(operation);
    if (changes && this.down === null) this.operations.push(`${operation} ${kindOf(path)}`);
    if (armed !== null && changes && --armed.left <= 0) {
      this.#armed = null;
      this.down = armed.kind;
    }
    if (this.down !== null) throw new MachineDown(`the machine is down: ${operation} ${path}`);
    return super.strike(operation, path);
  }
}

/**
 * Strips topic names and numbers from a path, giving for example `topic/.log`, `topic-delete/` or
 * `recovery-point-offset-checkpoint.tmp`.
 */
function kindOf(path: string): string {
  return path
    .replace(/^\/data\/?/, '')
    .replace(/topic-\d+-\d+\.[0-9a-f]+-(\w+)/, 'topic-$1')
    .replace(/topic-\d+-\d+/, 'topic')
    .replace(/\d{20}(-\d{10})?/, '');
}
