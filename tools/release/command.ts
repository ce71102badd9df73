import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/**
 * Runs a build tool and returns its standard output.
 * @throws Error if the tool is not installed or fails
 */
export async function runTool(tool: string, args: readonly string[], cwd?: string): Promise<string> {
  try {
    return (await promisify(execFile)(tool, args, { cwd, maxBuffer: MAX_OUTPUT_BYTES })).stdout;
  } catch (error) {
    const { code, message, stdout } = error as NodeJS.ErrnoException & { readonly stdout?: string };
    const reason = code === 'ENOENT' ? `${tool} is not installed` : `${message}${stdout ?? ''}`;
    throw new Error(reason, { cause: error });
  }
}
