// Entry point of the single executable. Node's own code cache covers only top-level code, so this script runs
// the program with the one that tools/release/record-code-cache.ts records. V8 ignores an unusable cache.
const { getRawAsset } = require('node:sea');
const { Script } = require('node:vm');

const asset = (name) => Buffer.from(getRawAsset(name));
const script = new Script(asset('program.js').toString(), {
  filename: 'odradek.js',
  cachedData: asset('program.cache'),
});
script.runInThisContext()(require, __filename, __dirname);
