// Generates the metrics table in docs/operations.md. `--check` only verifies that it is up to date.
import { METRICS } from '../src/node/metrics/metrics-page.ts';
import { writeList } from './written-list.ts';

const rows = METRICS.map(({ name, kind, label, help }) => {
  const labelled = label === undefined ? '' : `{${label}}`;
  return `| \`odradek_${name}${labelled}\` | ${kind} | ${help} |`;
});
writeList('docs/operations.md', `| metric | kind | meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`);
