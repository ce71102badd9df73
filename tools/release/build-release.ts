/** Runs the builders. The output directory changes only if all of them succeed. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import manifest from '../../package.json' with { type: 'json' };
import { ROOT } from '../tidy/source.ts';
import { type BuilderName, BUILDERS } from './builders.ts';
import { checkAddons, checkLockedVersions, checkOutput, checkVersion } from './checks.ts';
import { runTool } from './command.ts';
import { buildExecutable } from './executable.ts';
import { releasedFiles, writeInventory } from './inventory.ts';
import { packTarball } from './npm.ts';
import { nodeBinary } from './platform-packages.ts';
import type { Arch, Artifact, Release } from './release.ts';

export interface ReleaseOptions {
  readonly builders: readonly BuilderName[];
  readonly archs: readonly Arch[];
  readonly output: string;
  readonly compressionLevel: number;
}

/** Replaces an earlier build of this version in the output directory, and leaves other files there alone. */
export async function buildRelease(options: ReleaseOptions): Promise<void> {
  const { output } = options;
  checkVersion(manifest.version);
  checkOutput(output);
  checkAddons(options.builders.every((name) => name === 'chart') ? [] : options.archs);
  const previous = releasedFiles(output);
  mkdirSync(output, { recursive: true });
  const workDirectory = mkdtempSync(join(tmpdir(), 'odradek-release-'));
  try {
    const release = createRelease(options, workDirectory, await sourceDate());
    mkdirSync(release.directory);
    const artifacts = await runBuilders(release, options.builders);
    checkLockedVersions(artifacts.flatMap(({ components }) => components));
    writeInventory(release, artifacts);
    for (const file of readdirSync(output)) if (previous.includes(file)) rmSync(join(output, file));
    cpSync(release.directory, output, { recursive: true });
  } finally {
    rmSync(workDirectory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Waits for every builder, so that none is still writing when the work directory is deleted. */
async function runBuilders(release: Release, names: readonly BuilderName[]): Promise<Artifact[]> {
  const results = await Promise.allSettled(names.map(async (name) => BUILDERS[name](release)));
  const failures = results.flatMap((result, i) =>
    result.status === 'rejected' ? `cannot build ${names[i]}: ${(result.reason as Error).message}` : [],
  );
  if (failures.length > 0) throw new Error(failures.join('\n'));
  return results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
}

function createRelease(
  { archs, compressionLevel }: ReleaseOptions,
  workDirectory: string,
  date: Date,
): Release {
  const { version } = manifest;
  const node = memoize(nodeBinary);
  return {
    version,
    archs,
    directory: join(workDirectory, 'artifacts'),
    workDirectory,
    date,
    compressionLevel,
    nodeBinary: node,
    executable: memoize(async (arch: Arch) =>
      buildExecutable(arch, await node(arch), join(workDirectory, `odradek-${version}-linux-${arch}`)),
    ),
    npmTarball: memoize(() => packTarball(join(workDirectory, 'npm-package'))),
  };
}

/** Returns `SOURCE_DATE_EPOCH` or the time of the last commit, which a source archive keeps in its files. */
async function sourceDate(): Promise<Date> {
  const epoch = process.env['SOURCE_DATE_EPOCH'];
  if (epoch) return new Date(Number(epoch) * 1000);
  if (!existsSync(join(ROOT, '.git'))) return statSync(join(ROOT, 'package.json')).mtime;
  return new Date(Number(await runTool('git', ['log', '-1', '--format=%ct'], ROOT)) * 1000);
}

function memoize<Value, Key = void>(create: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => {
    const value = values.get(key) ?? create(key);
    values.set(key, value);
    return value;
  };
}
