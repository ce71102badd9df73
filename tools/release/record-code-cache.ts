// Runs the executable's program in its build directory, and saves the code that V8 compiled meanwhile.
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import process from 'node:process';
import { Script } from 'node:vm';

const { assets } = JSON.parse(readFileSync('config.json', 'utf8'));
// The assets are still separate files.
Object.assign(process.getBuiltinModule('node:sea'), {
  getAsset: (name: string) => readFileSync(assets[name]),
});
const script = new Script(readFileSync('program.js', 'utf8'), { filename: 'odradek.js' });
process.on('exit', () => writeFileSync('program.cache', script.createCachedData()));
script.runInThisContext()(createRequire(import.meta.url), process.execPath, dirname(process.execPath));
