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
