import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk, type VirtualDiskOptions } from '../../../sim/virtual/disk.ts';
import { Random } from '../../base/random.ts';
import { finishSteps } from '../../base/steps.ts';
import { bootstrapRecords } from '../../controller/activation.ts';
import { parseBootstrap } from '../../controller-server/metadata-bootstrap.ts';
import { PortableCompute } from '../../io/node/portable/compute.ts';
import { readMetaProperties } from '../../log/directory/directory-ownership.ts';
import { initialFeatureLevels } from '../../metadata/features/initial-features.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { readSnapshot } from '../../quorum/snapshots/snapshot-format.ts';
import { type FormatOptions, formatNode, type FormatResult } from './format-node.ts';
import type { InitialVoter } from './initial-voters.ts';

const CLUSTER_ID = '4L6g3nShT-eMCtK--X86sw';
const CHECKPOINT = '__cluster_metadata-0/00000000000000000000-0000000000.checkpoint';
const VOTERS: readonly InitialVoter[] = [
  { nodeId: 1, host: 'kafka-1', port: 9093, directoryId: 'JEXY6aqzQY-32P5TStzaFg' },
  { nodeId: 2, host: 'fd00::2', port: 9093, directoryId: 'MvDxzVmcRsaTz33bUuRU6A' },
  { nodeId: 3, host: 'kafka-3', port: 19093, directoryId: '07R5amHmR32VDA6jHkGbTA' },
];
const compute = new PortableCompute();

/** Node 1 on a virtual disk, with two log directories and a separate metadata directory. */
class Machine {
  readonly clock = new VirtualClock();
  readonly random = new Random(7);
  readonly disk: VirtualDisk;
  readonly config = {
    nodeId: 1,
    logDirs: ['/data/a', '/data/b'],
    metadataLogDir: '/data/metadata',
    quorumVoters: [],
    controllerListenerNames: ['CONTROLLER', 'OTHER'],
  };

  constructor(options: VirtualDiskOptions = {}) {
    this.disk = new VirtualDisk({ clock: this.clock, random: this.random.fork(), ...options });
  }

  startFormat(options: Partial<FormatOptions> = {}): Promise<FormatResult> {
    const { clock, disk, random } = this;
    const ports = { clock: clock.forHost(), disk, compute, random: random.fork() };
    return formatNode({ ports, config: this.config, clusterId: CLUSTER_ID, ...options });
  }

  format(options: Partial<FormatOptions> = {}): Promise<FormatResult> {
    return this.clock.drive(this.startFormat(options));
  }

  /** Returns the hex-encoded content of every file, by path. */
  files(): Map<string, string> {
    const contents = new Map<string, string>();
    const walk = (path: string): void => {
      for (const { name, kind } of this.disk.list(path)) {
        if (kind === 'directory') walk(`${path}/${name}`);
        else contents.set(`${path}/${name}`, this.disk.readFile(`${path}/${name}`).toString('hex'));
      }
    };
    if (this.disk.exists('/data')) walk('/data');
    return contents;
  }

  bootstrapOf(directory: string) {
    const path = `${directory}/bootstrap.checkpoint`;
    return finishSteps(parseBootstrap(this.disk.readFile(path), path, compute));
  }

  voterSnapshot() {
    const path = `/data/metadata/${CHECKPOINT}`;
    const content = this.disk.readFile(path);
    const read = (position: number, target: Buffer, lengthBytes: number) =>
      content.copy(target, 0, position, position + lengthBytes);
    const source = { path, sizeBytes: content.length, read };
    return finishSteps(
      readSnapshot(source, compute, () =>
        assert.fail('the voter snapshot must not contain metadata records'),
      ),
    );
  }
}

test('an initial voter gets its configured directory id and a snapshot that lists all voters', async () => {
  const machine = new Machine();
  const { directories, failures } = await machine.format({ voters: VOTERS });
  assert.deepEqual(failures, []);
  assert.deepEqual(
    directories.map(({ path, hasMetadataLog, isNew }) => [path, hasMetadataLog, isNew]),
    [
      ['/data/a', false, true],
      ['/data/b', false, true],
      ['/data/metadata', true, true],
    ],
  );
  assert.equal(directories[2]?.directoryId, VOTERS[0]?.directoryId);
  assert.equal(new Set(directories.map(({ directoryId }) => directoryId)).size, 3);
  for (const { path, directoryId } of directories) {
    const meta = { version: 1, clusterId: CLUSTER_ID, nodeId: 1, directoryId };
    assert.deepEqual(readMetaProperties(machine.disk, path), meta);
    assert.deepEqual(machine.bootstrapOf(path), bootstrapRecords());
  }
  const { kraftVersion, voters } = machine.voterSnapshot();
  assert.equal(kraftVersion, 1);
  assert.deepEqual(
    voters,
    VOTERS.map(({ nodeId, host, port, directoryId }) => ({
      voterId: nodeId,
      voterDirectoryId: directoryId,
      endpoints: [{ name: 'CONTROLLER', host, port }],
      minSupportedVersion: 0,
      maxSupportedVersion: 1,
    })),
  );
  assert.deepEqual(
    [...machine.files().keys()],
    [
      '/data/a/bootstrap.checkpoint',
      '/data/a/meta.properties',
      '/data/b/bootstrap.checkpoint',
      '/data/b/meta.properties',
      `/data/metadata/${CHECKPOINT}`,
      '/data/metadata/bootstrap.checkpoint',
      '/data/metadata/meta.properties',
    ],
  );
});

test('the voter snapshot is written only if initial voters are given', async () => {
  const staticQuorum = new Machine();
  const config = { ...staticQuorum.config, quorumVoters: [{}] };
  const levels = initialFeatureLevels({ metadataVersion: 14, hasDynamicQuorum: false });
  const record = metadataRecord('ConfigRecord', {
    // BROKER; the empty name selects the cluster-wide default.
    resourceType: 4,
    resourceName: '',
    name: 'min.insync.replicas',
    value: '2',
  });
  await staticQuorum.format({ config, levels, records: [record] });
  assert.equal(staticQuorum.disk.exists('/data/metadata/__cluster_metadata-0'), false);
  assert.deepEqual(staticQuorum.bootstrapOf('/data/metadata'), [
    metadataRecord('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 14 }),
    record,
  ]);
  const joining = new Machine();
  await joining.format();
  assert.equal(joining.disk.exists('/data/metadata/__cluster_metadata-0'), false);
  const observer = new Machine();
  const { directories } = await observer.format({ voters: VOTERS.slice(1) });
  assert.ok(
    directories.every(({ directoryId }) => VOTERS.every((voter) => voter.directoryId !== directoryId)),
  );
  assert.equal(observer.voterSnapshot().voters?.length, 2);
});

test("formatted directories are rejected unless ignoreFormatted is set, and another node's or cluster's always are", async () => {
  const machine = new Machine();
  await machine.format({ config: { ...machine.config, logDirs: ['/data/a'] }, voters: VOTERS });
  const before = machine.files();
  for (const [options, code, message] of [
    [{}, 'DIRECTORY_FORMATTED', /^\/data\/a is already formatted/],
    [{ ignoreFormatted: true, clusterId: 'another' }, 'DIRECTORY_MISMATCH', /cluster 4L6g.*, not another/],
    [
      { ignoreFormatted: true, config: { ...machine.config, nodeId: 2 } },
      'DIRECTORY_MISMATCH',
      /node 1 according to its meta.properties, but this is node 2/,
    ],
  ] as const) {
    await assert.rejects(machine.format(options), { code, message });
    assert.deepEqual(machine.files(), before, 'nothing may be written');
    assert.equal(machine.disk.exists('/data/b'), false);
  }
  const { directories } = await machine.format({ ignoreFormatted: true });
  assert.deepEqual(
    directories.map(({ isNew }) => isNew),
    [false, true, false],
  );
  for (const [path, content] of before) assert.equal(machine.files().get(path), content, path);
  assert.equal(readMetaProperties(machine.disk, '/data/b')?.clusterId, CLUSTER_ID);
  const second = await machine.format({ ignoreFormatted: true });
  assert.ok(second.directories.every(({ isNew }) => !isNew));
});

test("formatting rejects logs that lack meta.properties, or a sole voter's logs that lack a metadata log", async () => {
  const machine = new Machine();
  machine.disk.makeDirectory('/data/b/orders-0');
  machine.disk.open('/data/b/orders-0/00000000000000000000.log', 'create').close();
  await assert.rejects(machine.format({ voters: VOTERS }), {
    code: 'DIRECTORY_NOT_EMPTY',
    message: /^\/data\/b contains logs but no meta\.properties: restore/,
  });
  assert.equal(machine.disk.exists('/data/a'), false);

  machine.disk.rename('/data/b/orders-0', '/data/orders-0');
  await machine.format({ voters: VOTERS });
  machine.disk.rename('/data/orders-0', '/data/b/orders-0');
  machine.disk.removeTree('/data/metadata');
  await assert.rejects(machine.format({ voters: VOTERS.slice(0, 1), ignoreFormatted: true }), {
    code: 'DIRECTORY_NOT_EMPTY',
    message: /^\/data\/b contains logs, but \/data\/metadata has no metadata log/,
  });
  assert.equal(machine.disk.exists('/data/metadata'), false);
  // With other voters, the metadata log can be replicated from them.
  await machine.format({ voters: VOTERS, ignoreFormatted: true });
});

test('errors name the directory that is locked, corrupt or failing', async () => {
  const machine = new Machine();
  machine.disk.makeDirectory('/data/b');
  const lock = machine.disk.lock('/data/b/.lock');
  await assert.rejects(machine.format(), { code: 'DIRECTORY_LOCKED', message: /^\/data\/b is in use/ });
  lock.release();
  machine.disk.replaceFile(
    '/data/b/meta.properties',
    Buffer.from('version=1\nnode.id=one\n'),
    () => undefined,
  );
  await assert.rejects(machine.format({ ignoreFormatted: true }), {
    code: 'DIRECTORY_UNREADABLE',
    message: /^\/data\/b\/meta\.properties cannot be used/,
  });
  machine.disk.remove('/data/b/meta.properties');
  machine.disk.removeTree('/data/b');
  // A file in place of one log directory: the others are still formatted, since the node can run without it.
  machine.disk.open('/data/b', 'create').close();
  const { directories, failures } = await machine.format();
  assert.deepEqual(
    directories.map(({ path }) => path),
    ['/data/a', '/data/metadata'],
  );
  assert.match(failures.map(({ message }) => message).join(), /^\/data\/b cannot be used/);
  const badMetadataMachine = new Machine();
  badMetadataMachine.disk.makeDirectory('/data');
  badMetadataMachine.disk.open('/data/metadata', 'create').close();
  await assert.rejects(badMetadataMachine.format(), {
    code: 'DIRECTORY_UNREADABLE',
    message: /^\/data\/metadata /,
  });
  assert.equal(badMetadataMachine.disk.exists('/data/a'), false);
});

test('after a power failure each directory is formatted or blank, and the next format completes the job', async () => {
  let partialFormats = 0;
  for (let crashAtMs = 0, isDone = false; !isDone; crashAtMs += 2) {
    const machine = new Machine({ latency: SSD_LATENCY });
    const formatting = machine.startFormat({ voters: VOTERS });
    void formatting.then(() => (isDone = true));
    await machine.clock.driveUntilTrue(() => isDone || machine.clock.monotonicMs() >= crashAtMs, crashAtMs);
    machine.disk.crash('power');
    const formatted = [...machine.config.logDirs, machine.config.metadataLogDir].filter(
      (path) => readMetaProperties(machine.disk, path) !== null,
    );
    for (const path of formatted) assert.deepEqual(machine.bootstrapOf(path), bootstrapRecords());
    if (formatted.includes('/data/metadata')) assert.equal(machine.voterSnapshot().voters?.length, 3);
    // Some but not all of the three directories are formatted.
    if (formatted.length % 3 !== 0) partialFormats++;
    const { directories } = await machine.format({ voters: VOTERS, ignoreFormatted: true });
    assert.equal(directories.filter(({ isNew }) => !isNew).length, formatted.length);
    assert.equal(machine.voterSnapshot().voters?.length, 3);
    assert.equal(readMetaProperties(machine.disk, '/data/metadata')?.directoryId, VOTERS[0]?.directoryId);
  }
  assert.ok(partialFormats > 0, 'some power failures must leave only some of the directories formatted');
});
