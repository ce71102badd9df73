/** Formats text for generated Markdown pages. */
import { MAX_DOC_COLUMNS } from '../tidy/docs.ts';

/** Wraps a one-line paragraph at the manual's line length. */
export function wrap(paragraph: string): string {
  // The lookahead keeps code spans on one line.
  const line = new RegExp(`(.{1,${MAX_DOC_COLUMNS}})(?: |$)(?=[^\`]*(?:\`[^\`]*\`[^\`]*)*$)`, 'g');
  return paragraph.replaceAll(line, '$1\n').trimEnd();
}

export function typeScriptBlock(code: string): string {
  return `\`\`\`ts\n${code}\n\`\`\``;
}
