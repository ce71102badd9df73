import { Command } from 'commander';
import { withConnectionOptions } from '../command-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import type { ConsoleFlags } from './flags.ts';

const EXAMPLES: readonly Example[] = [
  ['Serve the console for a cluster on http://127.0.0.1:8080', 'odradek console -b kafka1:9092'],
  [
    'Browse a secured cluster without changing it; users sign in with their own credentials',
    'odradek console --command-config client.properties --read-only',
  ],
  ['Also run a schema registry for the cluster', 'odradek console -b kafka1:9092 --schema-registry'],
];

export function consoleCommand(): Command {
  const command = withConnectionOptions(
    new Command('console').description('Serve the web console and HTTP API for any Kafka cluster.'),
    'write log lines as JSON (the default if the output is not a terminal)',
  )
    .option('--host <address>', 'address to bind to', '127.0.0.1')
    .option('-p, --port <port>', 'port of the console, or 0 for any free port', '8080')
    .option('--read-only', 'reject every request that would change the cluster or its schemas')
    .option('--path-prefix <path>', 'serve under this path, e.g. /kafka, for use behind a proxy', '')
    .option(
      '--allowed-hosts <names>',
      'host names to accept besides localhost and IP addresses, comma-separated',
    )
    .option(
      '--tls-keystore <file>',
      'serve HTTPS with this PEM, PKCS12 or JKS keystore; set its password in ODRADEK_TLS_KEYSTORE_PASSWORD',
    )
    .option('--schema-registry', 'also run a schema registry that stores its schemas in the cluster')
    .option('--schema-registry-port <port>', 'port of that registry, or 0 for any free port (default: 8081)')
    .option('--schema-registry-topic <name>', 'topic of that registry', '_schemas')
    .option('--schema-registry-url <url>', 'use an existing schema registry (default: schema.registry.url)')
    .allowExcessArguments(false)
    .action(async (flags: ConsoleFlags) => await (await import('./serve-console.ts')).serveConsole(flags));
  return withExamples(command, EXAMPLES);
}
