import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../run.ts';
import { temporaryDirectory } from '../temporary.ts';
import { providePythonClient } from './install.ts';

/**
 * Compiles `.proto` files, given by name, into a `FileDescriptorSet` in which imports precede their users.
 */
export async function compileProtos(files: Readonly<Record<string, string>>): Promise<Buffer> {
  const python = await providePythonClient();
  const directory = temporaryDirectory('protoc');
  try {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory.path, name), text);
    const flags = ['-I.', '--include_imports', '--retain_options', '--descriptor_set_out=set.pb'];
    const options = { timeoutMs: 30_000, cwd: directory.path };
    await run(python, ['-m', 'grpc_tools.protoc', ...flags, ...Object.keys(files)], options);
    return readFileSync(join(directory.path, 'set.pb'));
  } finally {
    directory.remove();
  }
}
