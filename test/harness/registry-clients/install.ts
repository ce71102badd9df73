/** Installs the third-party schema registry clients on first use and caches them outside the repository. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { CACHE_DIRECTORY, findTool } from '../environment.ts';
import { run } from '../run.ts';

const PYTHON_PACKAGES = [
  'confluent-kafka[avro,json,protobuf,schemaregistry]==2.16.2',
  'grpcio-tools==1.86.1',
];
const NPM_PACKAGES = ['@confluentinc/schemaregistry@1.10.1', '@bufbuild/protobuf@2.17.0'];
const GO_SOURCE = join(import.meta.dirname, 'go');
const STEP_TIMEOUT_MS = 300_000;

/** Returns a Python interpreter that has confluent-kafka, its serializers, and protoc. */
export function providePythonClient(): Promise<string> {
  return providePython(PYTHON_PACKAGES);
}

/** Returns the interpreter of a virtual environment that has the packages. */
export async function providePython(packages: readonly string[]): Promise<string> {
  const directory = await cached('python', packages, async (cwd) => {
    await step(cwd, tool('python3'), ['-m', 'venv', 'venv']);
    await step(cwd, join(cwd, 'venv', 'bin', 'python'), ['-m', 'pip', 'install', '-q', ...packages]);
  });
  return join(directory, 'venv', 'bin', 'python');
}

/** Returns the directory in which @confluentinc/schemaregistry is installed. */
export function provideJavaScriptClient(): Promise<string> {
  return cached('javascript', NPM_PACKAGES, async (cwd) => {
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ private: true }));
    await step(cwd, tool('npm'), ['install', '--ignore-scripts', ...NPM_PACKAGES]);
  });
}

/** Builds a Go module, by default the one that drives franz-go, and returns the path of its program. */
export async function provideGoClient(module: string = GO_SOURCE): Promise<string> {
  const sources = readdirSync(module).map((file) => readFileSync(join(module, file), 'utf8'));
  const directory = await cached('go', sources, async (cwd) => {
    cpSync(module, cwd, { recursive: true });
    await step(cwd, tool('go'), ['build', '-o', 'client', '.']);
  });
  return join(directory, 'client');
}

async function cached(
  name: string,
  inputs: readonly string[],
  install: (directory: string) => Promise<void>,
): Promise<string> {
  const digest = createHash('sha256').update(inputs.join('\n')).digest('hex').slice(0, 8);
  const prefix = `registry-client-${name}-${digest}-`;
  mkdirSync(CACHE_DIRECTORY, { recursive: true });
  const complete = readdirSync(CACHE_DIRECTORY).find(
    (entry) => entry.startsWith(prefix) && existsSync(join(CACHE_DIRECTORY, entry, '.complete')),
  );
  if (complete !== undefined) return join(CACHE_DIRECTORY, complete);
  // Test files run concurrently, so each installation gets its own directory.
  const directory = mkdtempSync(join(CACHE_DIRECTORY, prefix));
  await install(directory);
  writeFileSync(join(directory, '.complete'), '');
  return directory;
}

async function step(cwd: string, command: string, args: readonly string[]): Promise<void> {
  await run(command, args, { timeoutMs: STEP_TIMEOUT_MS, cwd });
}

function tool(name: string): string {
  const path = findTool(name);
  assert.ok(path !== null, `${name} is not installed`);
  return path;
}
