// Entry point of the single executable. Node's own code cache covers only top-level code, so this script runs
// the program with the one that tools/release/record-code-cache.ts records. V8 ignores an unusable cache.
const { getRawAsset } = require('node:sea');
const { compileFunction, Script } = require('node:vm');

// The cache was recorded after `disableFastApiCalls`, and V8 rejects a cache with other flags.
require('node:v8').setFlagsFromString('--no-turbo-fast-api-calls');

const asset = (name) => Buffer.from(getRawAsset(name));
const subprocess = process.argv[3] === 'remote-storage' ? 'remote-storage.cjs' : 'gateway.cjs';
// src/io/process/subprocess.ts starts its processes with this argument.
const program =
  process.argv[2] === '--subprocess' && process.connected
    ? compileFunction(asset(subprocess).toString(), ['require', '__filename', '__dirname'], { filename: subprocess })
    : new Script(asset('program.js').toString(), { filename: 'odradek.js', cachedData: asset('program.cache') }).runInThisContext();
program(require, __filename, __dirname);
