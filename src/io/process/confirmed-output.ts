import { fstatSync, writeSync } from 'node:fs';
import process from 'node:process';

const STDOUT = 1;

/**
 * Returns a function that writes to stdout and resolves once the operating system has accepted all bytes, so
 * that they survive the exit of this process. It resolves with false if the reader has closed the stream, as
 * `head` does, and rejects on any other error.
 */
export function confirmedOutput(): (bytes: Buffer) => Promise<boolean> {
  if (fstatSync(STDOUT).isFile()) return writeToFile;
  const { stdout } = process;
  // The callback of the write receives the same error.
  stdout.on('error', () => undefined);
  return (bytes) =>
    new Promise((resolve, reject) => {
      stdout.write(bytes, (error?: NodeJS.ErrnoException | null) => {
        if (error === null || error === undefined) resolve(true);
        else if (error.code === 'EPIPE' || error.code === 'ECONNRESET') resolve(false);
        else reject(error);
      });
    });
}

/** `process.stdout` reports a short write to a file, as on a full disk, as a success. */
function writeToFile(bytes: Buffer): Promise<boolean> {
  return new Promise((resolve) => {
    for (let written = 0; written < bytes.length; ) written += writeSync(STDOUT, bytes, written);
    resolve(true);
  });
}
