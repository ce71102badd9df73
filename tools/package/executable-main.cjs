// Entry point of the single executable. Node's own code cache covers only top-level code, so this script runs
// the program with the one that tools/release/record-code-cache.ts records. V8 ignores an unusable cache.
const { getRawAsset } = require('node:sea');
const { compileFunction, Script } = require('node:vm');

const asset = (name) => Buffer.from(getRawAsset(name));
// src/io/process/subprocess.ts starts the gateway and its workers with this argument.
const program =
  process.argv[2] === '--subprocess' && process.connected
    ? compileFunction(asset('gateway.cjs').toString(), ['require', '__filename', '__dirname'], { filename: 'gateway.cjs' })
    : new Script(asset('program.js').toString(), { filename: 'odradek.js', cachedData: asset('program.cache') }).runInThisContext();
program(require, __filename, __dirname);
