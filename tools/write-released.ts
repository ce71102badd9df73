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
import { writeCluster } from '../test/released/cluster-writing.ts';
import { FORMATS, keep, keepDirectories } from '../test/released/fixtures.ts';
import { STEPS, TOUR_SETTINGS, takeSteps } from '../test/released/steps.ts';
import { readSurface } from '../test/released/surface.ts';
import { brokerOn, type Ending, writeDirectories } from '../test/released/writing.ts';
import { buildCommit } from './built-commit.ts';

const ENDINGS: readonly Ending[] = ['stopped', 'killed'];

const found = FORMATS.find(({ format }) => String(format) === process.argv[2]);
if (found === undefined) {
  console.error(`specify one of these formats: ${FORMATS.map(({ format }) => format).join(', ')}`);
  process.exit(2);
}
console.log(`building ${found.commit}`);
const directory = process.env['ODRADEK_CHECKOUT'] ?? buildCommit(found.commit).directory;
keep(found.format, 'surface.json', await readSurface(directory));
await keepCommands(found.format, directory);
for (const ending of ENDINGS) {
  console.log(`writing the data directories of a ${ending} broker`);
  const { path, remove } = temporaryDirectory('released');
  keepDirectories(found.format, ending, path, await writeDirectories(directory, path, ending));
  remove();
}
console.log('writing the data directories of a cluster');
const root = temporaryDirectory('released');
keepDirectories(found.format, 'cluster', root.path, await writeCluster(directory, root.path));
root.remove();
process.exit(0);

async function keepCommands(format: number, checkout: string): Promise<void> {
  const { path, remove } = temporaryDirectory('released');
  const broker = await brokerOn(checkout, join(path, 'data'), TOUR_SETTINGS);
  await broker.start();
  const place = { bootstrap: broker.bootstrap, directory: path };
  keep(format, 'commands.json', await takeSteps(STEPS, checkout, place));
  await broker.stop();
  remove();
}
