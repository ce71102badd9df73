import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { codecPackage } from './platform-packages.ts';
import { linkedCrates } from './codec-crates.ts';

const SOURCE_PATH = /(?:index\.crates\.io-\w+|\/rust\/deps)\/([\w-]+)-(\d+\.\d+\.\d+)\//g;
const skip = process.platform !== 'linux' || process.arch !== 'x64';

for (const codec of ['snappy', 'lz4-napi'])
  test(`the crate versions of ${codec} match its native module`, { skip }, () => {
    const binary = readFileSync(new URL(import.meta.resolve(codecPackage(codec, 'x64'))), 'latin1');
    const found = [...binary.matchAll(SOURCE_PATH)].map(([, name, version]) => `${name}@${version}`);
    const listed = linkedCrates(codec).flatMap(({ name, version }) => (version ? `${name}@${version}` : []));
    assert.deepEqual(new Set(listed), new Set([...found, `std@${/rustc version (\S+)/.exec(binary)?.[1]}`]));
  });
