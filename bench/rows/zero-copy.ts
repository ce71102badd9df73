/** Measures what `sendfile` saves, by serving the same fetches from brokers that copy the data instead. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { bareProgram, type Row, startBroker, withDirectory } from '../harness.ts';
import { brokerSide, fetchRow, type Side } from './fetch.ts';

const SHAPES = [
  { kilobytes: 16, connections: 8 },
  { kilobytes: 128, connections: 8 },
  { kilobytes: 1024, connections: 8 },
] as const;

/** Compares the broker with itself under `limits/copy.c`, and with the portable implementation. */
export async function zeroCopyRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const marker = join(directory, 'copied');
    const environments = {
      sendfile: {},
      'pread + send': { LD_PRELOAD: bareProgram('copy'), COPY_MARKER: marker },
      portable: { ODRADEK_ADDON: 'off' },
    };
    const sides: Side[] = [];
    try {
      for (const [name, env] of Object.entries(environments))
        sides.push(await brokerSide(await startBroker(join(directory, String(sides.length)), { env }), name));
      const [zeroCopy, ...copying] = sides as [Side, ...Side[]];
      const rows: Row[] = [];
      for (const other of copying)
        for (const shape of SHAPES) rows.push(await fetchRow(zeroCopy, other, shape));
      if (!existsSync(marker)) throw new Error('the broker never called the replacement for sendfile');
      return rows;
    } finally {
      for (const { server } of sides) await server.stop();
    }
  });
}
