// Generates the metrics table in docs/operations.md. `--check` only verifies that it is up to date.
import { METRICS } from '../src/node/metrics/metrics-page.ts';
import { writeGeneratedSection } from './generated-section.ts';

const rows = METRICS.map(({ name, alias, kind, label, help }) => {
  const labelSuffix = label === undefined ? '' : `{${label}}`;
  const aliasNote = alias === undefined ? '' : ` Also exported as \`odradek_${alias}\`.`;
  return `| \`odradek_${name}${labelSuffix}\` | ${kind} | ${help}${aliasNote} |`;
});
writeGeneratedSection(
  'docs/operations.md',
  `| metric | kind | meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`,
);
