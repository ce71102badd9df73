// Loaded with `node --import` under `--test`. Sets up each test process before its file is loaded.
import { registerHooks } from 'node:module';
import { relative } from 'node:path';
import process from 'node:process';
import { disableFastApiCalls } from '../src/io/process/v8-flags.ts';
import './direct-imports.mjs';
import './exit-after-tests.mjs';

const seeded = new URL('./seeded-fast-check.ts', import.meta.url).href;

disableFastApiCalls();
// Child processes inherit this, so a CLI reaches only a registry that its test names.
process.env.ODRADEK_SCHEMA_REGISTRY_URL = 'none';

// Skip the parent process of the test runner, which has no tests.
if (process.env.NODE_TEST_CONTEXT !== undefined) {
  registerHooks({
    resolve: (specifier, context, nextResolve) =>
      specifier === 'fast-check' && context.parentURL !== seeded
        ? { url: seeded, format: 'module-typescript', shortCircuit: true }
        : nextResolve(specifier, context),
  });
  const { installErrorGuard } = await import('../test/harness/error-guard.ts');
  installErrorGuard();
  const { recordTime } = await import('./test-times.ts');
  const file = relative('.', process.argv[1] ?? '');
  // A shared process has a generated entry point, and records its files itself.
  if (file.endsWith('.ts')) process.on('exit', () => recordTime(file));
}
