/** Selects the brokers' thread counts for a test run, and lists the threads of a process. */
import { readdirSync, readFileSync } from 'node:fs';
import process from 'node:process';

/** Apache Kafka's defaults, so that both implementations accept the same dynamic updates. */
export const THREADS_ON: Readonly<Record<string, string>> = {
  'num.network.threads': '3',
  'num.io.threads': '8',
};
export const THREADS_OFF: Readonly<Record<string, string>> = {
  'num.network.threads': '0',
  'num.io.threads': '0',
};

/** The settings that `ODRADEK_THREADS=on` or `off` selects. Without it, brokers use their defaults. */
export const THREAD_SETTINGS: Readonly<Record<string, string>> = settingsFor(process.env['ODRADEK_THREADS']);

function settingsFor(mode = ''): Readonly<Record<string, string>> {
  if (mode === '') return {};
  if (mode !== 'on' && mode !== 'off') throw new Error(`invalid ODRADEK_THREADS=${mode}: expected on or off`);
  return mode === 'on' ? THREADS_ON : THREADS_OFF;
}

/** Returns the name and niceness of each thread of a process. Linux only. */
export function threadsOf(pid: number): { readonly name: string; readonly niceness: number }[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8');
      const nameEnd = stat.lastIndexOf(')');
      // The fields after the name start with the third, and the niceness is the 19th.
      const niceness = Number(stat.slice(nameEnd + 2).split(' ')[16]);
      return [{ name: stat.slice(stat.indexOf('(') + 1, nameEnd), niceness }];
    } catch {
      // The thread exited after the directory was listed.
      return [];
    }
  });
}

/** Returns the number of network threads that a process has started. */
export function networkThreadCount(pid: number = process.pid): number {
  return threadsOf(pid).filter(({ name }) => name === 'odradek-network').length;
}
