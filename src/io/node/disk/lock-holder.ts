import fs from 'node:fs';

/**
 * Limits on the search for a lock holder, which reads one small file per open descriptor on the machine. A
 * broker takes its lock at startup, so the descriptor is among its lowest; higher ones are mostly connections
 * and can be very numerous.
 */
const MAX_SCANNED_DESCRIPTORS = 50_000;
const MAX_DESCRIPTORS_PER_PROCESS = 1_000;
/** `/proc` listings are not atomic and can miss the holder, so the search is retried after a short delay. */
const MAX_SEARCHES = 10;
const RETRY_DELAY_MS = 20;

/**
 * Describes the holder of a record lock on a file, such as `process 4711 (java)`. Returns null if the holder
 * cannot be identified, for example because `/proc` is unavailable or the holder runs in another container.
 */
export function describeLockHolder(path: string): string | null {
  try {
    const stat = fs.statSync(path, { bigint: true });
    const inode = String(stat.ino);
    for (let search = 1; ; search++) {
      const pid = readOrDefault(() => pidFromLocks(inode), null) ?? pidFromDescriptors(inode);
      if (pid !== null) return describeProcess(pid);
      if (search === MAX_SEARCHES) return null;
      sleepSync(RETRY_DELAY_MS);
    }
  } catch {
    return null;
  }
}

/** Blocks the thread, which is acceptable because startup is about to fail. */
function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/**
 * `/proc/locks` shows the PID for process-owned locks (`POSIX`), but -1 for open file description locks
 * (`OFDLCK`).
 */
function pidFromLocks(inode: string): number | null {
  for (const line of fs.readFileSync('/proc/locks', 'utf8').split('\n')) {
    const pid = holderInLine(line, inode);
    if (pid !== null && pid > 0) return pid;
  }
  return null;
}

/** Searches `fdinfo` for the descriptor that holds the lock. */
function pidFromDescriptors(inode: string): number | null {
  let remaining = MAX_SCANNED_DESCRIPTORS;
  for (const pid of fs.readdirSync('/proc')) {
    if (!/^\d+$/.test(pid)) continue;
    const descriptors = readOrDefault(() => fs.readdirSync(`/proc/${pid}/fdinfo`), []);
    descriptors.sort((a, b) => Number(a) - Number(b));
    for (const descriptor of descriptors.slice(0, MAX_DESCRIPTORS_PER_PROCESS)) {
      if (--remaining < 0) return null;
      const text = readOrDefault(() => fs.readFileSync(`/proc/${pid}/fdinfo/${descriptor}`, 'utf8'), '');
      if (!text.includes('lock:')) continue;
      if (text.split('\n').some((line) => line.startsWith('lock:') && holderInLine(line, inode) !== null)) {
        return Number(pid);
      }
    }
  }
  return null;
}

/**
 * Extracts the PID from a line such as `1: POSIX  ADVISORY  WRITE 4711 fe:00:9978135 0 EOF`. Returns null if
 * the line is for another inode.
 */
function holderInLine(line: string, inode: string): number | null {
  const match = /(?:POSIX|OFDLCK)\s+\S+\s+WRITE\s+(-?\d+)\s+[0-9a-f]+:[0-9a-f]+:(\d+)\s/.exec(line);
  return match !== null && match[2] === inode ? Number(match[1]) : null;
}

function describeProcess(pid: number): string {
  const name = readOrDefault(() => fs.readFileSync(`/proc/${pid}/comm`, 'utf8').trim(), '');
  return name === '' ? `process ${pid}` : `process ${pid} (${name})`;
}

/** Reads can fail because a process has exited or belongs to another user. */
function readOrDefault<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
