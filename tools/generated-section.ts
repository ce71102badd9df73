// Updates a generated section of a page, delimited by two marker comments.
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { ROOT } from './tidy/source.ts';

const END = '<!-- end of what is written -->\n';

/**
 * Writes `content` between the markers that name the running script. With `--check` on the command line it
 * only compares, and sets a failing exit code if the section is out of date.
 * @param page path relative to the repository root
 */
export function writeGeneratedSection(page: string, content: string): void {
  const program = `tools/${basename(process.argv[1] ?? '')}`;
  const path = join(ROOT, page);
  const before = readFileSync(path, 'utf8');
  const opening = `<!-- written by ${program} -->\n`;
  const start = before.indexOf(opening) + opening.length;
  const end = before.indexOf(END, start);
  if (start < opening.length || end < start)
    throw new Error(`${page} is missing the markers of the generated section`);
  const text = `${before.slice(0, start)}\n${content}\n${before.slice(end)}`;
  if (!process.argv.includes('--check')) writeFileSync(path, text);
  else if (text === before) console.log(`${page} is up to date`);
  else {
    console.log(`${page} is out of date: run node ${program}`);
    process.exitCode = 1;
  }
}
