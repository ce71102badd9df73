/** Defines `odradek format`, which initializes a node's storage directories. */
import { Command, Option } from 'commander';
import { collectValues } from '../command-options.ts';
import type { FormatFlags } from './flags.ts';

const EXAMPLES = '-KEEP-';

/** The options match those of `kafka-storage.sh format`. */
export function formatCommand(): Command {
  const quorumOptions = ['standalone', 'initialControllers', 'noInitialControllers'];
  const exclusive = (option: Option): Option =>
    option.conflicts(quorumOptions.filter((name) => name !== option.attributeName()));
  // Commander would otherwise treat the `--no-` prefix as negating `--initial-controllers`.
  const noInitialControllers = new Option(
    '-N, --no-initial-controllers',
    'format a controller that will join an existing dynamic quorum',
  );
  noInitialControllers.negate = false;
  return new Command('format')
    .description("Format a node's storage directories before it first starts as part of a cluster.")
    .option('-c, --config <file>', 'Kafka server properties file, as passed to "odradek start"')
    .option(
      '-t, --cluster-id <id>',
      'cluster ID, identical on every node (generate one with "odradek random-uuid")',
    )
    .addOption(
      exclusive(
        new Option('-s, --standalone', 'make this controller the only initial voter of a dynamic quorum'),
      ),
    )
    .addOption(
      exclusive(
        new Option(
          '-I, --initial-controllers <voters>',
          'initial voters of a dynamic quorum, as a comma-separated list of id@host:port:directory-id',
        ),
      ),
    )
    .addOption(exclusive(noInitialControllers))
    .option(
      '-f, --feature <name=level>',
      'override the initial level of a feature (repeatable)',
      collectValues,
    )
    .option(
      '-r, --release-version <release>',
      'use the default feature levels of this Apache Kafka release, e.g. 4.0',
    )
    .option(
      '-S, --add-scram <credential>',
      'add a SCRAM credential to the initial metadata (repeatable)',
      collectValues,
    )
    .option('-g, --ignore-formatted', 'skip directories that are already formatted instead of failing')
    .option('--set <name=value>', 'override a config from the properties file (repeatable)', collectValues)
    .allowExcessArguments(false)
    .addHelpText('after', EXAMPLES)
    .action(async (flags: FormatFlags) => {
      const { format } = await import('./format.ts');
      await format(flags);
    });
}
