/**
 * Builds the release that defines a data format and uses it to write `testdata/released/format-N/`.
 *
 * Usage: node tools/write-released.ts 4
 *
 * First add the format and its commit to `testdata/released/formats.json`. Copy programs written against that
 * release, including its examples, into `programs/` manually, and delete the programs, `commands.json` and
 * `surface.json` of the previous release. The archives of a format must never change afterwards.
 * `ODRADEK_CHECKOUT` can point to an existing build of the commit.
 */
import process from 'node:process';
import { temporaryDirectory } from '../test/harness/temporary.ts';
import { writeCluster } from '../test/released/write-cluster.ts';
import { type Archive, FORMATS, writeFixture, archiveDirectories } from '../test/released/fixtures.ts';
import { writeFeatures } from '../test/released/features-content.ts';
import { STEPS, runSteps } from '../test/released/command-steps.ts';
import { writeServices } from '../test/released/services-content.ts';
import { readSurface } from '../test/released/surface.ts';
import { writeDirectories } from '../test/released/write-directories.ts';
import { buildCommit } from './build-commit.ts';

const release = FORMATS.find(({ format }) => String(format) === process.argv[2]);
if (release === undefined) {
  console.error(`specify one of these formats: ${FORMATS.map(({ format }) => format).join(', ')}`);
  process.exit(2);
}
console.log(`building ${release.commit}`);
const checkout = process.env['ODRADEK_CHECKOUT'] ?? buildCommit(release.commit).directory;
writeFixture(release.format, 'surface.json', await readSurface(checkout));
writeFixture(release.format, 'commands.json', await runSteps(STEPS, checkout));
const writers: readonly [Archive, (root: string) => Promise<unknown>][] = [
  ['features', (root) => writeFeatures(checkout, root)],
  ['services', (root) => writeServices(checkout, root)],
  ['stopped', (root) => writeDirectories(checkout, root, 'stopped')],
  ['killed', (root) => writeDirectories(checkout, root, 'killed')],
  ['cluster', (root) => writeCluster(checkout, root)],
];
for (const [archive, write] of writers) {
  console.log(`writing the archive "${archive}"`);
  const { path, remove } = temporaryDirectory('released');
  archiveDirectories(release.format, archive, path, await write(path));
  remove();
}
process.exit(0);
