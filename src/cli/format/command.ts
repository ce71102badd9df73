/** Defines `odradek format`, which initializes a node's storage directories. */
import { Command, Option } from 'commander';
import { collected } from '../command-options.ts';
import type { FormatFlags } from './flags.ts';

const EXAMPLES = `
Which controllers vote first is said in one of three ways, with the same cluster id on all nodes:
  controller.quorum.voters   the configuration of every node names them; none of -s, -I and -N is needed
  --initial-controllers      the metadata log names them, so that they can change; the same value on all nodes
  --standalone               this node alone; others are formatted with --no-initial-controllers and added

Examples:
  odradek format -c server.properties -t "$(odradek random-uuid)" --standalone
  odradek format -c server.properties -t CLUSTER_ID -I 1@kafka-1:9093:DIRECTORY_ID,2@kafka-2:9093:DIRECTORY_ID
  odradek format -c server.properties -t CLUSTER_ID -S 'SCRAM-SHA-512=[name=alice,password=secret]'`;

/** The options match those of `kafka-storage.sh format`. */
export function formatCommand(): Command {
  const quorum = ['standalone', 'initialControllers', 'noInitialControllers'];
  const exclusive = (option: Option): Option =>
    option.conflicts(quorum.filter((name) => name !== option.attributeName()));
  // Commander would otherwise treat the `--no-` prefix as negating `--initial-controllers`.
  const joining = new Option('-N, --no-initial-controllers', 'a controller that joins a quorum later');
  joining.negate = false;
  return new Command('format')
    .description('Format the directories of a node that will be part of a cluster.')
    .option('-c, --config <file>', "a properties file with Apache Kafka's names, as for odradek start")
    .option('-t, --cluster-id <id>', 'the same for all nodes of a cluster; odradek random-uuid makes one')
    .addOption(exclusive(new Option('-s, --standalone', 'a controller that is the first voter alone')))
    .addOption(
      exclusive(
        new Option(
          '-I, --initial-controllers <voters>',
          'the first voters, as id@host:port:directory-id with commas between them',
        ),
      ),
    )
    .addOption(exclusive(joining))
    .option(
      '-f, --feature <name=level>',
      'level of a feature in place of its default; may be repeated',
      collected,
    )
    .option('-r, --release-version <release>', 'features as in this release of Apache Kafka, such as 4.0')
    .option(
      '-S, --add-scram <credential>',
      'a SCRAM credential that the cluster begins with; may be repeated',
      collected,
    )
    .option('-g, --ignore-formatted', 'leave formatted directories as they are, and format the others')
    .option('--set <name=value>', 'any setting over those of the file; may be repeated', collected)
    .allowExcessArguments(false)
    .addHelpText('after', EXAMPLES)
    .action(async (flags: FormatFlags) => {
      const { format } = await import('./format.ts');
      await format(flags);
    });
}
