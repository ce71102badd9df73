/** Defines `odradek remap-producers`. */
import { resolve } from 'node:path';
import { Command } from 'commander';
import { runSteps } from '../base/steps.ts';
import { exitAfterOutput, lineSink } from '../io/process/output.ts';

export function remapProducersCommand(): Command {
  return new Command('remap-producers')
    .description('Move the producer IDs of an imported partition into a range that no cluster assigns.')
    .argument('<directory>', 'partition directory of a cleanly stopped broker')
    .allowExcessArguments(false)
    .action(remapDirectory);
}

async function remapDirectory(directory: string): Promise<void> {
  const path = resolve(directory);
  const { createPorts } = await import('../io/node/ports.ts');
  const { remapProducers } = await import('../log/producer/producer-remap.ts');
  const { clock, compute, disk } = createPorts();
  const batchCount = await new Promise<number | undefined>((done, fail) =>
    runSteps(clock, remapProducers(disk, compute, path), (error, count) =>
      disk.close(() => (error === null ? done(count) : fail(error))),
    ),
  );
  lineSink('stdout')(`Remapped the producer IDs in ${path}; batches changed: ${batchCount}`);
  await exitAfterOutput(0);
}
