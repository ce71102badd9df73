// Generates the tables in docs/reference/metrics.md. `--check` only verifies that they are up to date.
import { FAMILIES } from '../src/node/metrics/families.ts';
import { WORKER_FAMILIES } from '../src/node/metrics/worker-families.ts';
import { writeGeneratedSection } from './generated-section.ts';

const sections = Object.entries({ ...FAMILIES, Workers: WORKER_FAMILIES }).map(([title, families]) => {
  const rows = families.map(({ name, kind, labels, help }) => {
    const labelSuffix = labels.length === 0 ? '' : `{${labels.join(',')}}`;
    return `| \`${name}${labelSuffix}\` | ${kind} | ${help} |`;
  });
  return `### ${title}\n\n| metric | kind | meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`;
});
writeGeneratedSection('docs/reference/metrics.md', sections.join('\n'));
