/** Builds the addon with sanitizers. Requires GCC on Linux. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { listFiles, ROOT } from './tidy/source.ts';

const FLAGS = [
  '-std=c23',
  '-O1',
  '-g',
  '-D_GNU_SOURCE',
  '-fPIC',
  '-shared',
  '-pthread',
  '-fno-omit-frame-pointer',
  '-fno-sanitize-recover=all',
];

const SANITIZERS = {
  address: {
    checks: 'address,undefined',
    runtime: 'libasan.so',
    options: {
      // Node does not free its memory at exit.
      ASAN_OPTIONS: 'detect_leaks=0:abort_on_error=1',
      UBSAN_OPTIONS: 'print_stacktrace=1:abort_on_error=1',
    },
  },
  thread: {
    checks: 'thread',
    runtime: 'libtsan.so',
    options: {
      // Node is not instrumented, so its calls to malloc and memcpy would appear to race. Only the addon's
      // own loads and stores are checked, not those that libc makes on its behalf.
      TSAN_OPTIONS: 'halt_on_error=1:abort_on_error=1:ignore_interceptors_accesses=1',
    },
  },
} as const;

/**
 * Compiles the sanitized addon and returns the environment in which Node loads it. Any finding aborts the
 * process.
 * @throws Error if it cannot be built or loaded, since the tests would silently use the portable I/O
 */
export function sanitizerEnvironment(sanitizer: keyof typeof SANITIZERS): Record<string, string> {
  const { checks, runtime, options } = SANITIZERS[sanitizer];
  const addon = join(ROOT, '.build', `odradek-${sanitizer}-sanitizer.node`);
  mkdirSync(join(ROOT, '.build'), { recursive: true });
  const headers = 'node_modules/node-api-headers/include';
  const sources = listFiles('native/**/*.c').filter((path) => !path.startsWith('native/fuzz/'));
  execFileSync('gcc', [...FLAGS, `-fsanitize=${checks}`, '-I', headers, ...sources, '-o', addon], {
    cwd: ROOT,
    stdio: 'inherit',
  });
  const env = {
    ODRADEK_ADDON: addon,
    // Node itself is not instrumented, so the sanitizer runtime must be preloaded.
    LD_PRELOAD: execFileSync('gcc', [`-print-file-name=${runtime}`], { encoding: 'utf8' }).trim(),
    ...options,
  };
  execFileSync(process.execPath, ['-e', 'process.dlopen({ exports: {} }, process.env.ODRADEK_ADDON)'], {
    env: { ...process.env, ...env },
    stdio: 'inherit',
  });
  return env;
}
