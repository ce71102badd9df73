// Runs the `oldest-node` suite on the oldest Node.js that package.json allows. Arguments select files.
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import manifest from '../package.json' with { type: 'json' };
import { ROOT } from './tidy/source.ts';

const prefix = join(ROOT, '.build/oldest-node');
const name = `node-${process.platform}-${process.arch}`;
const version = `${manifest.engines.node.replace('>=', '')}.0.0`;

execFileSync('npm', ['install', '--silent', '--no-save', '--prefix', prefix, `${name}@${version}`], {
  stdio: 'inherit',
});
const { status, error } = spawnSync(
  join(prefix, 'node_modules', name, 'bin/node'),
  [join(ROOT, 'tools/run-tests.ts'), '--oldest-node', ...process.argv.slice(2)],
  { stdio: 'inherit' },
);
if (error !== undefined) throw error;
process.exitCode = status ?? 1;
