// `npm version` runs this after it has changed package.json. Updates the artifact names in the manual.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { CHANGELOG_PAGE, readPages, VERSIONED_NAME } from '../tidy/docs.ts';
import { ROOT } from '../tidy/source.ts';

for (const { path, text } of readPages()) {
  const updated =
    path === CHANGELOG_PAGE
      ? text.replace(/^## Unreleased$/m, `## ${manifest.version}`)
      : text.replaceAll(VERSIONED_NAME, (name, version: string) => name.replace(version, manifest.version));
  if (updated !== text) writeFileSync(join(ROOT, path), updated);
}
