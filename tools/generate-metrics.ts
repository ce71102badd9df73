// Generates the metrics table in docs/operations.md. `--check` only verifies that it is up to date.
import { METRICS } from '../src/node/metrics/metrics-page.ts';
import { writeGeneratedSection } from './generated-section.ts';

const rows = METRICS.map(({ name, kind, label, help }) => {
  const labelSuffix = label === undefined ? '' : `{${label}}`;
  return `| \`odradek_${name}${labelSuffix}\` | ${kind} | ${help} |`;
});
writeGeneratedSection(
  'docs/operations.md',
  `| metric | kind | meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`,
);
