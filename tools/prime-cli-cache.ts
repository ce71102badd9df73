// Fills an empty NODE_COMPILE_CACHE with the code of a command that reads and writes records. The CLI caches
// only the code that its first run compiled, and after `--help` every command uses a fifth more CPU time.
import { Broker } from '../src/index.ts';
import { Cli } from '../test/harness/clients/cli.ts';

const broker = await Broker.start({
  topics: ['from', 'to'],
  settings: { 'transaction.state.log.num.partitions': 1, 'offsets.topic.num.partitions': 1 },
});
try {
  await broker.produce('from', [{ value: 'a record' }]);
  await new Cli(broker.bootstrapServers).text(['replay', 'copy', 'from', '--to', 'to', '--yes'], {
    env: { ODRADEK_SCHEMA_REGISTRY_URL: 'none' },
  });
} finally {
  await broker.close();
}
