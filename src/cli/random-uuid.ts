/** Defines `odradek random-uuid`. */
import { Command } from 'commander';
import { Random } from '../base/random.ts';
import { randomUuid } from '../base/uuid.ts';
import { entropy } from '../io/node/entropy.ts';
import { lineSink } from '../io/process/output.ts';

export function randomUuidCommand(): Command {
  return new Command('random-uuid')
    .description('Generate a random cluster ID or directory ID for use with "odradek format".')
    .allowExcessArguments(false)
    .action(() => lineSink('stdout')(randomUuid(new Random(...entropy(3)))));
}
