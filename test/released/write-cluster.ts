/** Uses a released build to generate the data directories of a secured three-node cluster. */
import assert from 'node:assert/strict';
import { globSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { Admin } from '../../src/client/admin/admin.ts';
import { defineCall } from '../../src/client/apis.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../src/protocol/messages/create-delegation-token.ts';
import { nodeSecrets } from '../../src/io/node/node-secrets.ts';
import { SCRAM_MECHANISMS } from '../../src/security/sasl/scram.ts';
import { setScramPassword } from '../../src/client/admin/scram-users.ts';
import { odradekProgram } from '../harness/cluster/node-program.ts';
import { type ScramCredentials, scramSecurity } from '../harness/cluster/sasl-listeners.ts';
import { run } from '../harness/run.ts';
import { eventually, retryUntilPasses } from '../harness/wait.ts';
import { ANNA, BERT, LEDGER, LEDGER_GROUP, type ReleasedCluster, SecuredCluster } from './cluster-content.ts';

const TIMEOUT_MS = 60_000;
const KILLED_NODE = 3;
const CREATE_TOKEN = defineCall(CreateDelegationTokenRequest, CreateDelegationTokenResponse);

/**
 * CLI commands that set up the ACLs and quotas. One ACL, one user and one quota are added and then removed.
 */
const COMMANDS = [
  'acls add topic ledger --user anna --operation read,write',
  'acls add group book --prefixed --user anna --operation read',
  'acls add transaction * --user anna --operation write',
  'acls add topic * --user bert --operation all',
  'acls add topic ledger --user bert --operation write --host 127.0.0.1 --deny',
  'acls add cluster --user carl --operation alter',
  'acls remove cluster --user carl --yes',
  'users add carl',
  'users remove carl --yes',
  'quotas set user=anna producer_byte_rate=50000000',
  'quotas set client-id consumer_byte_rate=60000000',
  'quotas set ip=192.0.2.7 connection_creation_rate=20',
  'quotas set user=carl request_percentage=50',
  'quotas remove user=carl',
];

/**
 * Populates `root/ID/data` for three nodes. One node is killed and misses the last transactions. The others
 * shut down cleanly while a transaction is still open.
 */
export async function writeCluster(checkout: string, root: string): Promise<ReleasedCluster> {
  const program = join(checkout, 'dist/odradek.mjs');
  const cleanups: (() => Promise<void>)[] = [];
  const owner = { after: (cleanup: () => Promise<void>) => void cleanups.push(cleanup) };
  const cluster = await SecuredCluster.prepare(owner, odradekProgram(program), root);
  const { nodes, admin } = cluster;
  try {
    await nodes.format();
    await nodes.start();
    await admin.createTopics([{ ...LEDGER, configs: { 'segment.bytes': '1048576' } }]);
    // Anna's first password is overwritten, so that tests can check that it no longer works.
    for (const user of [{ ...ANNA, password: 'replaced' }, ANNA, BERT]) await addUser(admin, user);
    for (const line of COMMANDS)
      await run(process.execPath, [program, ...line.split(' '), '-b', nodes.bootstrap], {
        timeoutMs: TIMEOUT_MS,
      });
    const token = await createToken(cluster);
    await writeTransactions(cluster, 'early');
    await nodes.node(KILLED_NODE).process.kill();
    await cluster.waitForIsrSize(2);
    await writeTransactions(cluster, 'late');
    await leaveTransactionOpen(cluster);
    // Wait until no transaction is in PrepareCommit or PrepareAbort, because that state would not survive a
    // restart.
    const content = await retryUntilPasses(async () => {
      const read = await cluster.read();
      assert.doesNotMatch(Object.values(read.transactions).join(), /Prepare/);
      return read;
    });
    const metadata = join(nodes.node(1).dataDirectory, '__cluster_metadata-0');
    const hasSnapshot = (): boolean =>
      // The name of the bootstrap snapshot contains only zeros.
      readdirSync(metadata).some((name) => /[1-9].*\.checkpoint$/.test(name));
    await eventually('a metadata snapshot exists', hasSnapshot, { timeoutMs: TIMEOUT_MS });
    await Promise.all(nodes.nodes.map((node) => node.process.stop()));
    // Only replicated logs have this kind of evidence.
    assert.notDeepEqual(globSync('**/header-evidence_*', { cwd: root }), []);
    // The config files contain paths and ports specific to this run.
    for (const { propertiesFile } of nodes.nodes) rmSync(propertiesFile);
    return { content, token };
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

async function addUser(
  admin: Admin,
  { mechanism: name, username, password }: ScramCredentials,
): Promise<void> {
  const mechanism = SCRAM_MECHANISMS.find((candidate) => candidate.name === name);
  assert.ok(mechanism !== undefined);
  await setScramPassword(admin, username, password, { mechanism, iterations: 4096, secrets: nodeSecrets });
}

async function createToken(cluster: SecuredCluster): Promise<ScramCredentials> {
  const options = { bootstrap: cluster.saslBootstrap, security: scramSecurity(ANNA) };
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 };
  const admin = cluster.closeWithCluster(new Admin(cluster.ports, options));
  const { errorCode, tokenId, hmac } = await admin.request(CREATE_TOKEN, () => request);
  assert.equal(errorCode, 0);
  const password = Buffer.from(hmac).toString('base64');
  return { mechanism: 'SCRAM-SHA-256', username: tokenId, password, isToken: true };
}

/** Runs two producers whose transactions interleave and span segments. */
async function writeTransactions(cluster: SecuredCluster, phase: string): Promise<void> {
  const producers = [0, 1].map((i) => producerOf(cluster, `${phase}-${i}`));
  for (let round = 0; round < 6; round++) {
    for (const [i, producer] of producers.entries()) {
      await producer.begin();
      await sendToAll(producer, `${phase}-${i}-${round}`, round % 2 === 0 ? 300_000 : 20);
      // The offset is arbitrary, but differs between the phases.
      const offsets = [{ topic: LEDGER.name, partition: i, offset: round + phase.length }];
      await producer.sendOffsets(offsets, { groupId: LEDGER_GROUP });
    }
    for (const [i, producer] of producers.entries())
      await ((round + i) % 3 === 0 ? producer.abort() : producer.commit());
  }
}

/** Leaves one transaction open and commits another after it, beyond the last stable offset. */
async function leaveTransactionOpen(cluster: SecuredCluster): Promise<void> {
  const [open, blocked] = [producerOf(cluster, 'open'), producerOf(cluster, 'blocked')];
  await open.begin();
  await sendToAll(open, 'open', 20);
  await blocked.begin();
  await sendToAll(blocked, 'blocked', 20);
  await blocked.commit();
}

function producerOf(cluster: SecuredCluster, transactionalId: string): Producer {
  return cluster.closeWithCluster(new Producer(cluster.ports, { ...cluster.options, transactionalId }));
}

async function sendToAll(producer: Producer, key: string, sizeBytes: number): Promise<void> {
  for (let partition = 0; partition < LEDGER.numPartitions; partition++)
    await producer.send({ topic: LEDGER.name, partition, key, value: Buffer.alloc(sizeBytes, key) });
}
