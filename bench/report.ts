/** Formats result tables for the terminal and for docs/performance.md. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { ROOT, type Row } from './harness.ts';

const PAGE = join(ROOT, 'docs/performance.md');
const HEADERS: Required<Row> = {
  label: 'Measurement',
  measured: 'Odradek',
  reference: 'Reference',
  ratio: 'Ratio',
  stall: 'Longest stall',
};

/** Describes the commit, Node version, kernel and hardware in one line. */
export function environmentLine(): string {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();
  const dirtySuffix =
    git('status', '--porcelain', '--', 'src', 'native') === '' ? '' : ' with uncommitted changes';
  const memory = `${Math.round(totalmem() / 2 ** 30)} GB`;
  const cpu = `${cpus().length} × ${cpus()[0]?.model.trim()}`;
  return `commit ${git('rev-parse', '--short', 'HEAD')}${dirtySuffix} · Node ${process.versions.node} · Linux ${release()} · ${cpu} · ${memory}`;
}

/** Formats rows as space-aligned columns. */
export function formatTable(rows: readonly Row[]): string {
  const cells = tableCells(rows);
  const widths = (cells[0] as string[]).map((_, column) =>
    Math.max(...cells.map((row) => (row[column] as string).length)),
  );
  return cells
    .map((row) =>
      row
        .map((cell, column) => cell.padEnd(widths[column] as number))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

export function markdownTable(rows: readonly Row[]): string {
  const [header = [], ...body] = tableCells(rows);
  return [header, header.map(() => '---'), ...body].map((row) => `| ${row.join(' | ')} |`).join('\n');
}

/** A benchmark and its results. */
export interface Table {
  readonly bench: { readonly name: string; readonly title: string };
  readonly rows: readonly Row[];
}

/** Writes each table between its markers in docs/performance.md. Tables without markers are appended. */
export function writeTables(tables: readonly Table[]): void {
  let page = readFileSync(PAGE, 'utf8');
  for (const { bench, rows } of tables) page = withSection(page, bench.name, section(bench, rows));
  writeFileSync(PAGE, page);
}

/** Returns the page with the named section replaced, or appended if it is missing. */
export function withSection(page: string, name: string, content: string): string {
  const begin = `<!-- bench ${name} -->`;
  const end = `<!-- /bench ${name} -->`;
  const from = page.indexOf(begin);
  const to = page.indexOf(end);
  if (from < 0 || to < from) return `${page.trimEnd()}\n\n${begin}\n${content}\n${end}\n`;
  return `${page.slice(0, from)}${begin}\n${content}\n${page.slice(to)}`;
}

function section(bench: Table['bench'], rows: readonly Row[]): string {
  return `### ${bench.title}\n\n\`npm run bench -- ${bench.name}\` · ${environmentLine()}\n\n${markdownTable(rows)}\n`;
}

function tableCells(rows: readonly Row[]): string[][] {
  const columns: (keyof Row)[] = ['label', 'measured', 'reference', 'ratio'];
  if (rows.some((row) => row.stall !== undefined)) columns.push('stall');
  return [HEADERS, ...rows].map((row) => columns.map((column) => row[column] ?? ''));
}
