/** Defines `odradek format`, which initializes a node's storage directories. */
import { Command, Option } from 'commander';
import { collectValues } from '../command-options.ts';
import type { FormatFlags } from './flags.ts';

const HELP = `
Format every node with the same cluster ID, and choose the initial voters in one
of three ways:
  controller.quorum.voters  Static quorum. List the voters in every node's
                            config and omit -s, -I and -N.
  --initial-controllers     Dynamic quorum. Pass the same list on every node.
  --standalone              Dynamic quorum with this node as its only voter.
                            Format the other controllers with -N, then run
                            "odradek cluster add-controller".

Generate directory IDs with "odradek random-uuid". Pass the same --add-scram
options on every initial controller.

Examples:
  # Format the first controller of a new cluster
  odradek format -c server.properties -t "$(odradek random-uuid)" --standalone

  # Format a member of a dynamic quorum with two initial voters
  odradek format -c server.properties -t CLUSTER_ID -I 1@kafka-1:9093:DIRECTORY_ID,2@kafka-2:9093:DIRECTORY_ID

  # Create a SCRAM user while formatting
  odradek format -c server.properties -t CLUSTER_ID -S 'SCRAM-SHA-512=[name=alice,password=secret]'`;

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
      'cluster ID, identical on every node; generate one with "odradek random-uuid" (required)',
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
    .addHelpText('after', HELP)
    .action(async (flags: FormatFlags) => {
      const { format } = await import('./format.ts');
      await format(flags);
    });
}
