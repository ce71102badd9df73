import { spawnSync } from 'node:child_process';

/**
 * Runs a short system command and returns its stdout.
 * @throws Error if the command fails
 */
export function runSystemCommand(command: string, args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}: ${error?.message ?? stderr.trim()}`);
  return stdout;
}
