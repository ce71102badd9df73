// `npm run release`: builds the artifacts of a release into one directory. It publishes nothing.
import { statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { buildRelease } from './build-release.ts';
import { type BuilderName, BUILDERS } from './builders.ts';
import { releasedFiles } from './inventory.ts';
import { type Arch, ARCHS } from './release.ts';

const FAST_COMPRESSION = 1;
const DEFAULT_COMPRESSION = 6;

/** An option that selects some of `choices`, or all by default. It can be repeated. */
function listOption(flags: string, description: string, choices: readonly string[]): Option {
  const select = (text: string, previous: readonly string[]): readonly string[] => {
    const names = [...(previous === choices ? [] : previous), ...text.split(',')];
    if (!names.every((name) => choices.includes(name)))
      throw new InvalidArgumentError(`Choose from ${choices.join(', ')}.`);
    return choices.filter((name) => names.includes(name));
  };
  return new Option(flags, description).default(choices, choices.join()).argParser(select);
}

const command = new Command('npm run release --')
  .addOption(listOption('--only <names>', 'artifacts to build', Object.keys(BUILDERS)))
  .addOption(listOption('--arch <names>', 'architectures to build for', ARCHS))
  .option('--fast', 'compress less')
  .option('--out <directory>', 'output directory', 'release')
  .parse();
const { only, arch, fast, out } = command.opts<{
  only: BuilderName[];
  arch: Arch[];
  fast?: true;
  out: string;
}>();

await buildRelease({
  builders: only,
  archs: arch,
  output: resolve(out),
  compressionLevel: fast ? FAST_COMPRESSION : DEFAULT_COMPRESSION,
}).catch((error: Error) => command.error(`error: ${error.message}`));
for (const file of releasedFiles(out)) {
  const path = join(out, file);
  console.log(`${(statSync(path).size / 1e6).toFixed(1).padStart(6)} MB  ${path}`);
}
