/** Interactive prompts for CLI commands. */
import { escapeControls } from '../../base/printable.ts';

/** Whether the user can be prompted, which requires both stdin and stderr to be terminals. */
export function canPrompt(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true;
}

/** Prints the question to stderr and returns the line that the user enters, or null at end of input. */
export async function prompt(question: string): Promise<string | null> {
  const { createInterface } = process.getBuiltinModule('node:readline/promises');
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise<null>((resolve) => {
    lines.once('close', () => resolve(null));
  });
  try {
    return await Promise.race([lines.question(escapeControls(question)), closed]);
  } finally {
    lines.close();
  }
}
