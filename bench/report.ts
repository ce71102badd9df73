/** Formats result tables for the terminal and for docs/reference/performance.md. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { ROOT, type Row } from './harness.ts';

/** The results of a benchmark. */
export interface Report {
  /** The header, followed by the rows. */
  readonly cells: readonly (readonly string[])[];
  /** Explains the table. */
  readonly caption?: string;
  readonly chart?: { readonly description: string; readonly svg: string };
  /** Headline figures for the README, in Markdown. */
  readonly summary?: string;
}

const PAGE = 'docs/reference/performance.md';
/** A target such as `target ≤ 0.4×` or `target ≤ 150 ms`, or the verdict at the end of a cell. */
const TARGET_OR_VERDICT = /(?:^|, )target [≤≥] [\d.]+(?:×| \w+)|(?:^| )(?:MISSED|met|inconclusive)$/g;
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

/** Arranges rows in the standard columns. A report is returned unchanged. */
export function reportOf(result: Row[] | Report): Report {
  if (!Array.isArray(result)) return result;
  const columns: (keyof Row)[] = ['label', 'measured', 'reference', 'ratio'];
  if (result.some((row) => row.stall !== undefined)) columns.push('stall');
  return { cells: [HEADERS, ...result].map((row) => columns.map((column) => row[column] ?? '')) };
}

/** Formats cells as space-aligned columns. */
export function formatTable(cells: Report['cells']): string {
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

export function markdownTable([header = [], ...body]: Report['cells']): string {
  return [header, header.map(() => '---'), ...body].map((row) => `| ${row.join(' | ')} |`).join('\n');
}

/**
 * Writes the table between the benchmark's markers in performance.md, the chart next to it and
 * the summary to the README. A benchmark that has no markers on the page is not published.
 * @param flags the options of the run, which are shown with the results
 */
export function writeReport(
  { name, title }: { readonly name: string; readonly title: string },
  flags: readonly string[],
  { cells, caption, chart, summary }: Report,
  root = ROOT,
): void {
  const paragraphs = [
    `### ${title}`,
    ...(chart === undefined ? [] : [`![${chart.description}](${name}.svg)`]),
    markdownTable(withoutTargets(cells)),
    ...(caption === undefined ? [] : [caption]),
    `\`${['npm run bench --', name, ...flags].join(' ')}\` · ${environmentLine()}`,
  ];
  if (!replaceSection(join(root, PAGE), name, paragraphs.join('\n\n'))) {
    console.log(`Not written: ${PAGE} has no section for ${name}\n`);
    return;
  }
  if (chart !== undefined) writeFileSync(join(root, `docs/reference/${name}.svg`), chart.svg);
  if (summary !== undefined) replaceSection(join(root, 'README.md'), name, summary);
}

/** Targets are for developers, so only the terminal shows them. Also drops the columns that this empties. */
function withoutTargets(cells: Report['cells']): Report['cells'] {
  const rows = cells.map((row) => row.map((cell) => cell.replaceAll(TARGET_OR_VERDICT, '')));
  const leftover = rows.flat().find((cell) => /\btarget\b|MISSED/.test(cell));
  if (leftover !== undefined)
    throw new Error(`Cannot remove the target from "${leftover}": use formatTarget`);
  return rows.map((row) => row.filter((_, column) => rows.slice(1).some((other) => other[column] !== '')));
}

/** Returns false, and leaves the file unchanged, if it has no such section. */
function replaceSection(path: string, name: string, content: string): boolean {
  const page = readFileSync(path, 'utf8');
  const begin = `<!-- bench ${name} -->`;
  const from = page.indexOf(begin);
  const to = page.indexOf(`<!-- /bench ${name} -->`);
  if (from < 0 || to < from) return false;
  writeFileSync(path, `${page.slice(0, from)}${begin}\n${content}\n\n${page.slice(to)}`);
  return true;
}
