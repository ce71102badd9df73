/** Defines `odradek schemas` and its subcommands. */
import { Command, Option } from 'commander';
import { COMPATIBILITY_LEVELS, REGISTRY_MODES } from '../../schema/registry-client.ts';
import { collectValues, withConfirmationOption } from '../command-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { checkSchema, deleteSchema, registerSchema, showOrSetCompatibility, showOrSetMode } from './alter.ts';
import { describeSubject, getSchema, listSubjects, listVersions } from './describe.ts';
import { withRegistryOptions } from './registry-options.ts';

const DELETED_HELP = 'include soft-deleted versions';

const FILE_HELP = `
Schema files:
  Without a file, the schema is read from standard input. It is UTF-8 unless a
  byte order mark or --encoding says otherwise. It may have any line endings,
  and may be wrapped in the registry's {"schema": "..."}. Unless --type is set,
  .avsc means Avro and .proto means Protobuf. Otherwise the content decides, and
  an ambiguous .json file is a JSON Schema. If the schema is incompatible, the
  reasons are printed and the exit code is 1.`;

const EXAMPLES: readonly Example[] = [
  ['Register a schema for the values of a topic', 'odradek schemas register orders-value order.avsc'],
  [
    'Register a schema that imports another one',
    'odradek schemas register bills-value bill.proto -r money.proto=money:1',
  ],
  ['Check a change before registering it', 'odradek schemas check orders-value order.avsc'],
  ['Print the first version of a subject', 'odradek schemas get orders-value 1'],
  ['Require compatibility in both directions', 'odradek schemas compatibility orders-value --set full'],
  ['Make the registry read-only', 'odradek schemas mode --set readonly'],
  ['Delete one version', 'odradek schemas delete orders-value 2'],
];

export function schemasCommand(): Command {
  const schemas = new Command('schemas')
    .helpCommand(false)
    .description('Manage the Avro, Protobuf and JSON schemas in a schema registry.');
  const add = (usage: string, description: string): Command =>
    withRegistryConnection(schemas.command(usage)).description(description);
  add('list', 'List subjects with their latest version.')
    .option('--prefix <prefix>', 'list only subjects that start with this')
    .option('--deleted', DELETED_HELP)
    .action(listSubjects);
  add('versions <subject>', 'List the versions of a subject.')
    .option('--deleted', DELETED_HELP)
    .action(listVersions);
  add('describe <subject> [version]', "Show a subject's settings and a version, by default the latest.")
    .option('--deleted', DELETED_HELP)
    .action(describeSubject);
  add('get [subject] [version]', 'Print only the text of a schema, by default the latest version.')
    .option('--id <id>', 'select the schema by its ID instead')
    .option('--deleted', DELETED_HELP)
    .action(getSchema);
  withSchemaOptions(add('register <subject> [file]', 'Register a schema from a file or standard input.'))
    .option('--id <id>', 'schema ID to assign, in IMPORT mode')
    .option('--schema-version <version>', 'version to assign, in IMPORT mode')
    .option('--force', 'skip the compatibility check')
    .action(registerSchema);
  withSchemaOptions(add('check <subject> [file]', "Check a schema's compatibility without registering it."))
    .option('--against <version>', 'check only this version, or latest (default: as when registering)')
    .action(checkSchema);
  add('compatibility [subject]', 'Show or set the compatibility level of a subject, or the global one.')
    .option('--set <compatibility>', `one of ${COMPATIBILITY_LEVELS.join(', ')}`)
    .addOption(new Option('--reset', 'make the subject inherit the global level').conflicts('set'))
    .action(showOrSetCompatibility);
  add('mode [subject]', 'Show or set the mode of a subject, or the global one.')
    .option('--set <registry-mode>', `one of ${REGISTRY_MODES.join(', ')}`)
    .addOption(new Option('--reset', 'make the subject inherit the global mode').conflicts('set'))
    .option('--force', 'allow IMPORT although schemas exist')
    .action(showOrSetMode);
  withConfirmationOption(add('delete <subject> [version]', 'Soft-delete a subject or one of its versions.'))
    .option('--permanent', 'also remove the schemas, so that their IDs no longer resolve')
    .action(deleteSchema);
  return withExamples(schemas, EXAMPLES);
}

function withRegistryConnection(command: Command): Command {
  command
    .option(
      '--profile <name>',
      'connection profile to use instead of the current one (see "odradek profile")',
    )
    .option('--command-config <file>', 'Kafka client properties file to use instead of a profile')
    .option(
      '-X, --property <name=value>',
      'set a client property, e.g. basic.auth.user.info=USER:PASSWORD (repeatable)',
      collectValues,
    );
  return withRegistryOptions(command)
    .option('--timeout <duration>', 'maximum time to wait for a response, up to 30s', '30s')
    .option('--json', 'print output as JSON');
}

function withSchemaOptions(command: Command): Command {
  return command
    .option(
      '--type <schema-type>',
      'avro, protobuf or json (default: inferred from the extension or content)',
    )
    .option(
      '-r, --reference <name=subject:version>',
      'resolve a type name, import path or $ref to a registered schema (repeatable)',
      collectValues,
    )
    .option('--encoding <encoding>', 'character encoding of the file, such as windows-1252 (default: UTF-8)')
    .option('--normalize', 'normalize the schema first')
    .addHelpText('after', FILE_HELP);
}
