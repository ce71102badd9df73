/**
 * Builds the libFuzzer targets in native/fuzz/ and runs them under AddressSanitizer and
 * UndefinedBehaviorSanitizer. Requires clang-22 and its runtime, and zlib, zstd, LZ4 and Snappy.
 *
 *     node tools/fuzz-native.ts [--seconds N] [--seed N] [TARGET...]
 *
 * A failing input is saved in .build/fuzz/. To reproduce the failure, pass it to the executable there.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Random } from '../src/base/random.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../src/records/batch.ts';
import { oddBatch } from '../test/broker/helpers/odd-batches.ts';
import { ROOT } from './tidy/source.ts';

interface Target {
  /** The files under test, in native/. */
  readonly sources: readonly string[];
  readonly maxInputBytes: number;
  /** Generates an entry of the initial corpus. */
  sample(random: Random): Buffer;
}

const TARGETS: Readonly<Record<string, Target>> = {
  frames: {
    sources: ['net/frames.c', 'net/assembly.c', 'net/budget.c'],
    maxInputBytes: 512,
    sample: (random) => random.bytes(256),
  },
  records: { sources: ['records/records.c'], maxInputBytes: 1024, sample: sampleRecords },
  batches: {
    sources: [
      'records/validator.c',
      'records/records.c',
      'records/decompressor.c',
      'records/codec-libraries.c',
      'records/checksum.c',
    ],
    maxInputBytes: 16_384,
    sample: (random) => oddBatch(random, 0, 0).bytes,
  },
  compaction: {
    sources: [
      'records/compactor.c',
      'records/compressor.c',
      'records/offset-map.c',
      'records/decompressor.c',
      'records/codec-libraries.c',
      'records/checksum.c',
    ],
    maxInputBytes: 16_384,
    sample: (random) => Buffer.concat([random.bytes(4), oddBatch(random, 0, 0).bytes]),
  },
};
const SAMPLES = 100;
const FLAGS = [
  '-std=c23',
  '-O1',
  '-g',
  '-D_GNU_SOURCE',
  '-fsanitize=fuzzer,address,undefined',
  '-fno-sanitize-recover=all',
  '-Inode_modules/node-api-headers/include',
  // The sources also refer to Node-API and to the rest of the reactor, which the targets never call.
  '-no-pie',
  '-Wl,--unresolved-symbols=ignore-in-object-files',
  // The addon finds these two in the Node executable.
  '-Wl,--no-as-needed,-l:libz.so.1,-l:libzstd.so.1',
];

function sampleRecords(random: Random): Buffer {
  const { buffer, codec, recordCount } = new BatchView().moveTo(oddBatch(random, 0, 0).bytes, 0);
  if (codec !== 0) return sampleRecords(random);
  return Buffer.concat([Buffer.of(recordCount, random.below(16)), buffer.subarray(BATCH_HEADER_BYTES)]);
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: 'string', default: '300' }, seed: { type: 'string', default: '1' } },
});
for (const name of positionals.length > 0 ? positionals : Object.keys(TARGETS)) {
  const target = TARGETS[name];
  if (target === undefined) throw new Error(`Unknown target ${name}; use ${Object.keys(TARGETS).join(', ')}`);
  const executable = join(ROOT, '.build', 'fuzz', name);
  const corpus = `${executable}-corpus`;
  mkdirSync(corpus, { recursive: true });
  const random = new Random(Number(values.seed));
  for (let i = 0; i < SAMPLES; i++) writeFileSync(join(corpus, `sample-${i}`), target.sample(random));
  const sources = [`fuzz/${name}.c`, ...target.sources].map((file) => `native/${file}`);
  execFileSync('clang-22', [...FLAGS, ...sources, '-o', executable], { cwd: ROOT, stdio: 'inherit' });
  const options = [
    `-max_total_time=${values.seconds}`,
    `-seed=${values.seed}`,
    `-max_len=${target.maxInputBytes}`,
    `-artifact_prefix=${executable}-`,
    '-timeout=60',
  ];
  execFileSync(executable, [...options, corpus], { stdio: 'inherit' });
}
