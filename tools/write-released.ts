/**
 * Builds the release that defines a data format and uses it to write `testdata/released/format-N/`.
 *
 * Usage: node tools/write-released.ts 2
 *
 * First add the format and its commit to `testdata/released/formats.json`. Copy programs written against that
 * release, including its examples, into `programs/` manually. The fixtures of a format must never change
 * afterwards. `ODRADEK_CHECKOUT` can point to an existing build of the commit.
 */
import { join } from 'node:path';
import process from 'node:process';
import { temporaryDirectory } from '../test/harness/temporary.ts';
import { writeCluster } from '../test/released/write-cluster.ts';
import { FORMATS, writeFixture, archiveDirectories } from '../test/released/fixtures.ts';
import { STEPS, STEP_BROKER_SETTINGS, runSteps } from '../test/released/command-steps.ts';
import { readSurface } from '../test/released/surface.ts';
import { prepareBroker, type ExitMode, writeDirectories } from '../test/released/write-directories.ts';
import { buildCommit } from './build-commit.ts';

const EXIT_MODES: readonly ExitMode[] = ['stopped', 'killed'];

const release = FORMATS.find(({ format }) => String(format) === process.argv[2]);
if (release === undefined) {
  console.error(`specify one of these formats: ${FORMATS.map(({ format }) => format).join(', ')}`);
  process.exit(2);
}
console.log(`building ${release.commit}`);
const checkout = process.env['ODRADEK_CHECKOUT'] ?? buildCommit(release.commit).directory;
writeFixture(release.format, 'surface.json', await readSurface(checkout));
await saveCommands(release.format, checkout);
for (const exitMode of EXIT_MODES) {
  console.log(`writing the data directories of a ${exitMode} broker`);
  const { path, remove } = temporaryDirectory('released');
  archiveDirectories(release.format, exitMode, path, await writeDirectories(checkout, path, exitMode));
  remove();
}
console.log('writing the data directories of a cluster');
const root = temporaryDirectory('released');
archiveDirectories(release.format, 'cluster', root.path, await writeCluster(checkout, root.path));
root.remove();
process.exit(0);

async function saveCommands(format: number, checkout: string): Promise<void> {
  const { path, remove } = temporaryDirectory('released');
  const broker = await prepareBroker(checkout, join(path, 'data'), STEP_BROKER_SETTINGS);
  await broker.start();
  const target = { bootstrap: broker.bootstrap, directory: path };
  writeFixture(format, 'commands.json', await runSteps(STEPS, checkout, target));
  await broker.stop();
  remove();
}
