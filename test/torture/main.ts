// Repeatedly kills the built broker with SIGKILL while producers write to a real disk, and verifies after
// each restart that no acknowledged record was lost.
//
// Usage: npm run torture -- [--client own|kcat|java] [--kills 200] [--seed N]
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Random } from '../../src/base/random.ts';
import { prepareOdradek } from '../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { killUnderJava, killUnderKcat } from './third-party-clients.ts';
import { killUnderBuiltInClient } from './built-in-client.ts';
import { CrashingBroker } from './crashing-broker.ts';

/** Frequent snapshots and checkpoints, and unlimited retention so that every record can be verified. */
const BROKER_SETTINGS = {
  'num.partitions': '1',
  'log.index.interval.bytes': '4096',
  'log.retention.ms': '-1',
  'metadata.log.max.record.bytes.between.snapshots': '2000',
  'log.initial.task.delay.ms': '1000',
  'log.flush.offset.checkpoint.interval.ms': '1000',
};

/** The scenario and segment size for each value of `--client`. */
const CLIENTS = {
  own: { kill: killUnderBuiltInClient, segmentBytes: 4_000_000 },
  kcat: { kill: killUnderKcat, segmentBytes: 16_000_000 },
  java: { kill: killUnderJava, segmentBytes: 4_000_000 },
} as const;

type ClientName = keyof typeof CLIENTS;

async function torture(client: ClientName, kills: number, random: Random): Promise<void> {
  const { kill, segmentBytes } = CLIENTS[client];
  const directory = temporaryDirectory('torture');
  const settings = { ...BROKER_SETTINGS, 'log.segment.bytes': String(segmentBytes) };
  const broker = await prepareOdradek(join(directory.path, 'data'), settings);
  const startedMs = performance.now();
  try {
    await broker.process.start();
    const crashingBroker = new CrashingBroker(broker.process, random.fork());
    const result = await kill(crashingBroker, kills, random);
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(0);
    console.log(
      `${kills} kills under load and ${crashingBroker.startupKills} during startup in ${seconds} s, with ` +
        `successful log recovery each time: ${result}`,
    );
  } finally {
    await broker.process.dispose();
    directory.remove();
  }
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

const { values } = parseArgs({
  options: {
    client: { type: 'string', default: 'own' },
    kills: { type: 'string', default: '200' },
    seed: { type: 'string' },
  },
});
const seed = values.seed === undefined ? randomInt(2 ** 31) : Number(values.seed);
const kills = Number(values.kills);
if (!Number.isSafeInteger(kills) || kills < 1 || !Number.isSafeInteger(seed))
  fail('--kills must be a positive integer and --seed must be an integer');
const client = (Object.keys(CLIENTS) as ClientName[]).find((name) => name === values.client);
if (client === undefined) fail(`--client must be one of ${Object.keys(CLIENTS).join(', ')}`);
console.log(`seed ${seed}`);
await torture(client, kills, new Random(seed));
