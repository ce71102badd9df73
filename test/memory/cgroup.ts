import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const ROOT = '/sys/fs/cgroup';

/** A memory cgroup without swap, on cgroup v1 or v2. Needs root or a delegated parent. */
export class MemoryCgroup {
  readonly #path: string;
  readonly #isV2: boolean;

  constructor(limitBytes: number, parent = defaultParent()) {
    this.#path = join(parent, `odradek-memory-${process.pid}`);
    this.#isV2 = existsSync(join(parent, 'cgroup.controllers'));
    mkdirSync(this.#path);
    const limit = join(this.#path, this.#isV2 ? 'memory.max' : 'memory.limit_in_bytes');
    if (!existsSync(limit)) {
      this.remove();
      throw new Error(`${parent} does not enable the memory controller for its children; use --cgroup`);
    }
    writeFileSync(limit, String(limitBytes));
    const swap = join(this.#path, this.#isV2 ? 'memory.swap.max' : 'memory.swappiness');
    if (existsSync(swap)) writeFileSync(swap, '0');
  }

  /** Returns a command that enters the cgroup first, so that the program sees the limit at startup. */
  wrap(program: readonly string[]): { command: string; args: string[] } {
    const script = 'echo $$ > "$0" && exec "$@"';
    return { command: 'sh', args: ['-c', script, join(this.#path, 'cgroup.procs'), ...program] };
  }

  get oomKills(): number {
    const events = readFileSync(
      join(this.#path, this.#isV2 ? 'memory.events' : 'memory.oom_control'),
      'utf8',
    );
    return Number(/^oom_kill (\d+)/m.exec(events)?.[1]);
  }

  remove(): void {
    rmdirSync(this.#path);
  }
}

function defaultParent(): string {
  const own = readFileSync('/proc/self/cgroup', 'utf8');
  const v1 = /^\d+:memory:(.*)$/m.exec(own)?.[1];
  if (v1 !== undefined) return join(ROOT, 'memory', v1);
  // A v2 cgroup that has processes cannot limit its children, so the new one is a sibling.
  return join(ROOT, dirname(/^0::(.*)$/m.exec(own)?.[1] ?? '/'));
}
