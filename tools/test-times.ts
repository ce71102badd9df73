/** Collects the wall and CPU time of each test file from the test processes. */
import { appendFileSync, readFileSync } from 'node:fs';
import process from 'node:process';

/** Names the file to which test processes append their times. */
export const TIMES_VARIABLE = 'ODRADEK_TEST_TIMES';
const MAX_LISTED_FILES = 30;
/** Linux's `USER_HZ`. */
const TICKS_PER_SECOND = 100;

interface FileTime {
  readonly file: string;
  readonly wallSeconds: number;
  readonly cpuSeconds: number;
}

const timesPath = process.env[TIMES_VARIABLE];
// Nested test processes are already counted as children.
delete process.env[TIMES_VARIABLE];
const recorded = { wallSeconds: 0, cpuSeconds: 0 };

/** Attributes to `file` the time since the previous call, or since the process started. */
export function recordTime(file: string): void {
  if (timesPath === undefined) return;
  const wallSeconds = process.uptime() - recorded.wallSeconds;
  const cpuSeconds = usedCpuSeconds() - recorded.cpuSeconds;
  recorded.wallSeconds += wallSeconds;
  recorded.cpuSeconds += cpuSeconds;
  appendFileSync(timesPath, `${JSON.stringify({ file, wallSeconds, cpuSeconds })}\n`);
}

/** Formats a table of the files that used the most CPU time. */
export function formatSlowest(path: string): string {
  const column = (seconds: number) => seconds.toFixed(1).padStart(8);
  const rows = readFileSync(path, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as FileTime)
    .sort((a, b) => b.cpuSeconds - a.cpuSeconds)
    .slice(0, MAX_LISTED_FILES)
    .map(({ file, wallSeconds, cpuSeconds }) => `${column(cpuSeconds)}${column(wallSeconds)}  ${file}`);
  return ['   CPU s  wall s  slowest files', ...rows].join('\n');
}

/** On Linux, this includes the child processes that have exited. */
function usedCpuSeconds(): number {
  if (process.platform !== 'linux') {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  // utime, stime, cutime and cstime.
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}
