// `npm run build:executable [-- DIRECTORY]`: builds a single executable for this machine, on any platform.
import { join, resolve } from 'node:path';
import process from 'node:process';
import { buildExecutable } from './release/executable.ts';
import { nodeBinary } from './release/platform-packages.ts';
import { ROOT } from './tidy/source.ts';

const directory = resolve(process.argv[2] ?? join(ROOT, '.build', 'executable'));
const { path } = await buildExecutable(process.arch, await nodeBinary(process.arch), directory);
console.log(path);
