/**
 * Measures metadata log commits with a single voter on a real disk, and with three voters on a simulated
 * disk, network and clock.
 */
import { performance } from 'node:perf_hooks';
import { nullLogger } from '../../src/base/logger.ts';
import { ANONYMOUS, QuorumHarness } from '../../src/controller-server/testing/quorum-harness.ts';
import { QuorumController } from '../../src/controller-server/quorum-controller.ts';
import { developmentConfig } from '../../src/config/sources/development-profile.ts';
import type { ControllerApis } from '../../src/metadata/channel/controller-apis.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { openLogDirectories } from '../../src/log/directory/open-directories.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { median, type Row, withDirectory } from '../harness.ts';

const SEQUENTIAL_REQUESTS = 300;
const CONCURRENT_REQUESTS = 5_000;
/** Maximum requests in flight. */
const MAX_IN_FLIGHT = 64;
/** Wire values of IncrementalAlterConfigs. */
const OPERATION_SET = 0;
const BROKER_RESOURCE = 4;

/** Reports the latency of sequential requests and the throughput of concurrent ones. */
export async function quorumRows(): Promise<Row[]> {
  return [...(await singleVoterRows()), ...simulatedRows()];
}

/** Builds a request that commits one record, by setting a cluster-wide broker config to a new value. */
function alterConfigRequest(
  sequence: number,
): ControllerApis[typeof ApiKey.INCREMENTAL_ALTER_CONFIGS]['request'] {
  const configs = [
    { name: 'log.retention.ms', configOperation: OPERATION_SET, value: String(1_000_000 + sequence) },
  ];
  return { resources: [{ resourceType: BROKER_RESOURCE, resourceName: '', configs }], validateOnly: false };
}

async function singleVoterRows(): Promise<Row[]> {
  return await withDirectory(async (path) => {
    const { clock, disk, compute, random } = createPorts();
    const environment = { clock, disk, compute, random, logger: nullLogger };
    const config = developmentConfig({ 'log.dirs': path }, { hostName: 'localhost', workingDirectory: path });
    const controller = await new Promise<QuorumController>((resolve, reject) => {
      const identity = { nodeId: config.nodeId, clusterId: null, formatIfBlank: true };
      openLogDirectories(environment, { paths: [path], ...identity }, (error, [directory]) => {
        if (directory === undefined) return reject(error ?? new Error('no directory'));
        return QuorumController.open({ environment, config, directory }, (openError, opened) =>
          opened === null ? reject(openError) : resolve(opened),
        );
      });
    });
    const commit = (sequence: number): Promise<void> =>
      new Promise((resolve, reject) => {
        controller.forward(
          ApiKey.INCREMENTAL_ALTER_CONFIGS,
          1,
          alterConfigRequest(sequence),
          ANONYMOUS,
          (errorCode) => (errorCode === 0 ? resolve() : reject(new Error(`error ${errorCode}`))),
        );
      });
    const latencies: number[] = [];
    for (let i = 0; i < SEQUENTIAL_REQUESTS; i++) {
      const started = performance.now();
      await commit(i);
      latencies.push(performance.now() - started);
    }
    const started = performance.now();
    let nextSequence = 0;
    const work = async (): Promise<void> => {
      while (nextSequence < CONCURRENT_REQUESTS) await commit(nextSequence++);
    };
    await Promise.all(Array.from({ length: MAX_IN_FLIGHT }, work));
    const perSecond = CONCURRENT_REQUESTS / ((performance.now() - started) / 1000);
    await new Promise<void>((resolve) => controller.close(resolve));
    await new Promise<void>((resolve) => disk.close(resolve));
    return [
      row('one voter, sequential requests', `${median(latencies).toFixed(2)} ms each`),
      row(`one voter, ${MAX_IN_FLIGHT} requests in flight`, `${perSecond.toFixed(0)} commits/s`),
    ];
  });
}

function simulatedRows(): Row[] {
  const quorum = new QuorumHarness(1, 3);
  quorum.joinBroker();
  const { clock } = quorum;
  const latencies: number[] = [];
  for (let i = 0; i < SEQUENTIAL_REQUESTS; i++) {
    const started = clock.monotonicMs();
    quorum.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, alterConfigRequest(i));
    latencies.push(clock.monotonicMs() - started);
  }
  const startedMs = clock.monotonicMs();
  const cpu = process.cpuUsage();
  let completed = 0;
  let nextSequence = 0;
  const sendNext = (): void => {
    if (nextSequence === CONCURRENT_REQUESTS) return;
    quorum.leader?.forward(
      ApiKey.INCREMENTAL_ALTER_CONFIGS,
      1,
      alterConfigRequest(nextSequence++),
      ANONYMOUS,
      (errorCode) => {
        if (errorCode !== 0) throw new Error(`error ${errorCode}`);
        completed++;
        sendNext();
      },
    );
  };
  for (let i = 0; i < MAX_IN_FLIGHT; i++) sendNext();
  if (!clock.runUntilTrue(() => completed === CONCURRENT_REQUESTS, 600_000))
    throw new Error('the quorum stopped making progress');
  const virtualSeconds = (clock.monotonicMs() - startedMs) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const cpuUsPerCommit = (user + system) / CONCURRENT_REQUESTS;
  return [
    row('three simulated voters, sequential requests', `${median(latencies).toFixed(1)} virtual ms each`),
    row(
      `three simulated voters, ${MAX_IN_FLIGHT} requests in flight`,
      `${(CONCURRENT_REQUESTS / virtualSeconds).toFixed(0)} commits per virtual second`,
      `${cpuUsPerCommit.toFixed(0)} µs CPU per commit across all three nodes`,
    ),
  ];
}

function row(label: string, measured: string, reference = ''): Row {
  return { label, measured, reference, ratio: '' };
}
