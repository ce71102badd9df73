/** Lets a test run a child process out of file descriptors. */
import { execFileSync } from 'node:child_process';
import { openSync } from 'node:fs';

/** Returns the arguments with which `sh` runs Node under a low descriptor limit. */
export function withFewDescriptors(...nodeArgs: string[]): string[] {
  return ['-c', 'ulimit -n 64 && exec "$0" "$@"', process.execPath, ...nodeArgs];
}

/** Runs a module that can call `exhaustDescriptors`, and returns its output. */
export function runWithFewDescriptors(source: string): string {
  const script = `import { exhaustDescriptors } from ${JSON.stringify(import.meta.url)};${source}`;
  return execFileSync('sh', withFewDescriptors('--input-type=module', '-e', script), { encoding: 'utf8' });
}

/** Opens and returns all remaining descriptors. */
export function exhaustDescriptors(): number[] {
  const descriptors: number[] = [];
  try {
    for (;;) descriptors.push(openSync('/dev/null', 'r'));
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'EMFILE')) throw error;
  }
  return descriptors;
}
