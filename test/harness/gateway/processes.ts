/** Finds the gateway's processes through Linux's /proc. */
import { readdirSync, readFileSync } from 'node:fs';

export const NEEDS_PROC = { skip: process.platform !== 'linux' && 'requires /proc' };

/** Returns an empty string if the process has exited. */
export function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}

/** A zombie does not count. */
export function isRunning(pid: number): boolean {
  return procFile(pid, 'cmdline') !== '';
}

export function subprocessesOf(parentPid: number, role: 'gateway' | 'worker'): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0 && procFile(pid, 'cmdline').endsWith(`\0${role}\0`))
    .filter((pid) => procFile(pid, 'status').includes(`\nPPid:\t${parentPid}\n`));
}

export function onlySubprocessOf(parentPid: number, role: 'gateway' | 'worker'): number {
  const [pid, ...others] = subprocessesOf(parentPid, role);
  if (pid === undefined || others.length > 0) throw new Error(`expected exactly one ${role} process`);
  return pid;
}

/** The process and its descendants. Omits a child before its `exec`, when it shares the parent's memory. */
export function processTree(pid: number): number[] {
  const children = procFile(pid, `task/${pid}/children`).split(' ').filter(Boolean);
  const command = procFile(pid, 'cmdline');
  const started = children.map(Number).filter((child) => procFile(child, 'cmdline') !== command);
  return [pid, ...started.flatMap(processTree)];
}

/** The resident memory of Node processes. The files that they all map count once. */
export function residentBytesOf(pids: readonly number[]): number {
  const statuses = pids.map((pid) => procFile(pid, 'status'));
  const sizes = (field: RegExp): number[] =>
    statuses.map((status) => 1024 * Number(field.exec(status)?.[1] ?? 0));
  return sizes(/RssAnon:\s+(\d+)/).reduce(
    (sum, bytes) => sum + bytes,
    Math.max(...sizes(/RssFile:\s+(\d+)/)),
  );
}
