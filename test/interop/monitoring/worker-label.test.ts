// Evaluates the alerts and panels on synthetic series. Node "one" has one worker, and the others have two.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { toolOrSkip } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { dashboardQueries } from './dashboard.ts';
import { JOB, MONITORING_DIRECTORY } from './prometheus.ts';

/** Values by their labels. */
type Samples = Readonly<Record<string, number>>;

const ONE = 'instance="one"';
const TWO = 'instance="two"';
const TWO_0 = `${TWO},worker="0"`;
const TWO_1 = `${TWO},worker="1"`;
const RECOVERING = 'instance="starting",worker="0"';
const FROZEN = 'instance="starting",worker="1"';
const BROKERS = [ONE, TWO_0, TWO_1];
/** Its name only looks like that of a worker's subdirectory. */
const DISK = 'path="/worker7"';
const DIRECTORIES = [`${ONE},${DISK}`, `${TWO_0},${DISK}`, `${TWO_1},path="/worker7/worker1"`];
const DISKS = [`${ONE},${DISK}`, `${TWO},${DISK}`];
const BAD = 'mirror="bad"';
const GOOD = 'mirror="good"';
const EVALUATION_TIME = '20m';

/** In promtool's notation, with a sample every 5 seconds. */
const SERIES: readonly [name: string, labelSets: readonly string[], values: string][] = [
  ['odradek_build_info', [...BROKERS, RECOVERING], '1x240'],
  ['odradek_log_directory_free_bytes', DIRECTORIES, '5x240'],
  ['odradek_log_directory_capacity_bytes', DIRECTORIES, '100x240'],
  ['odradek_log_directory_full', DIRECTORIES, '1x240'],
  ['odradek_log_directory_stalled_seconds', DIRECTORIES.slice(2), '20x240'],
  ['odradek_offline_log_directories', BROKERS, '1x240'],
  ['odradek_certificate_expiry_timestamp_seconds', BROKERS, '1500x240'],
  ['odradek_event_loop_busy_seconds_total', BROKERS, '0+2.5x240'],
  ['odradek_heap_used_bytes', [ONE, TWO_1], '90x240'],
  ['odradek_heap_used_bytes', [TWO_0], '10x240'],
  ['odradek_heap_limit_bytes', BROKERS, '100x240'],
  ['odradek_raft_current_epoch', BROKERS, '4x240'],
  ['process_resident_memory_bytes', BROKERS, '200x240'],
  ['kafka_server_socket_server_metrics_connection_count', BROKERS, '3x240'],
  ['odradek_worker_up', [TWO_0], '1x240'],
  ['odradek_worker_up', [TWO_1], '1x200 0x40'],
  ['odradek_worker_restarts_total', [TWO_0], '0x200 2x40'],
  ['odradek_worker_restarts_total', [TWO_1], '0x200 3x40'],
  ['odradek_worker_up', [RECOVERING, FROZEN], '0x240'],
  ['odradek_worker_restarts_total', [RECOVERING, FROZEN], '0x240'],
  ['odradek_remote_failing_replicas', [`${TWO_1},reason="store"`, `${ONE},reason="missing"`], '2x240'],
  ['odradek_remote_failing_replicas', [`${TWO_0},reason="store"`], '0x220 2x20'],
  ['odradek_remote_upload_overdue_seconds', [`${ONE},topic="a"`, `${ONE},topic="b"`], '0+5x240'],
  ['odradek_remote_upload_overdue_seconds', [`${TWO_0},topic="a"`], '600x240'],
  ['odradek_mirror_partitions', BROKERS.map((broker) => `${broker},${BAD},state="stopped"`), '1x240'],
  ['odradek_mirror_partitions', [`${ONE},${BAD},state="retrying"`], '1x220 0x20'],
  [
    'odradek_mirror_partitions',
    [`${ONE},${BAD},state="starting"`, `${ONE},${GOOD},state="retrying"`],
    '0x220 1x20',
  ],
  ['odradek_mirror_lag_seconds', [`${ONE},${BAD},topic="a"`, `${TWO_1},${BAD},topic="b"`], '0+5x240'],
  ['odradek_mirror_lag_seconds', [`${ONE},${GOOD}`, `${TWO_1},${GOOD}`], '600x240'],
  ['odradek_mirror_lag_records', [`${ONE},${BAD}`, `${ONE},${GOOD}`, `${TWO_1},${GOOD}`], '4x240'],
  ['odradek_mirror_unknown_lag_partitions', [`${TWO_1},${BAD}`], '1x240'],
  ['odradek_mirror_unknown_lag_partitions', [`${TWO_1},${GOOD}`], '0x240'],
  [
    'odradek_mirror_problems',
    [`${ONE},${BAD},severity="blocker"`, `${ONE},${GOOD},severity="warning"`],
    '1x240',
  ],
  ['odradek_mirror_group_sync_age_seconds', [`${ONE},${BAD}`], '0+5x240'],
  ['odradek_mirror_group_sync_age_seconds', [`${ONE},${GOOD}`], '5x240'],
  ['odradek_backup_age_seconds', [ONE, TWO_1], '0+5x240'],
  ['odradek_backup_interval_seconds', [ONE], '60x240'],
  ['odradek_backup_interval_seconds', [TWO_1], '600x240'],
  ['odradek_backup_kept_versions', [ONE], '0x240'],
  ['odradek_backup_kept_versions', [TWO_1], '1x240'],
  ['odradek_maintenance_broker_count', [ONE], '1x1500'],
  ['odradek_remote_cache_used_bytes', BROKERS, '7x240'],
  [
    'kafka_server_brokertopicmetrics_remotecopylagbytes',
    [ONE, `${ONE},topic="a"`, `${TWO_0},topic="a"`],
    '4x240',
  ],
];

/** No other alert may fire. */
const FIRING: Readonly<Record<string, readonly string[]>> = {
  OdradekLowDiskSpace: DISKS,
  OdradekLogDirectoryFull: DISKS,
  OdradekDiskStalled: DISKS.slice(1),
  OdradekOfflineLogDirectory: [ONE, TWO],
  OdradekCertificateExpiresSoon: [ONE, TWO],
  OdradekHeapNearlyFull: [ONE, TWO_1],
  OdradekWorkerDown: [TWO_1, FROZEN],
  OdradekWorkerRestarting: [TWO_1],
  OdradekRemoteStorageFailing: [TWO_1],
  OdradekRemoteSegmentsMissing: [ONE],
  OdradekRemoteUploadsOverdue: [ONE],
  OdradekMirrorStopped: [BAD],
  OdradekMirrorFailing: [BAD],
  OdradekMirrorLagging: [BAD],
  OdradekMirrorBlocked: [BAD],
  OdradekMirrorGroupOffsetsStale: [BAD],
  OdradekBackupOverdue: [ONE],
  OdradekBackupKept: [TWO_1],
};

/** The result of each panel's first query. */
const PANELS: Readonly<Record<string, Samples>> = {
  'Event loop utilization': { [ONE]: 0.5, [TWO_0]: 0.5, [TWO_1]: 0.5 },
  'Free disk space': { [`${ONE},${DISK}`]: 5, [`${TWO},${DISK}`]: 5 },
  'Quorum epoch': { [ONE]: 4, [TWO]: 4 },
  Memory: { [ONE]: 200, [TWO]: 400 },
  Connections: { [ONE]: 3, [TWO]: 6 },
  'Time until certificate expiry': { [ONE]: 300, [TWO]: 300 },
  'Remote cache size': { [ONE]: 7, [TWO]: 14 },
  'Upload lag': { 'topic="a"': 8 },
  'Mirror lag': { [GOOD]: 8 },
  'Running workers': { [ONE]: 1, [TWO]: 1, 'instance="starting"': 0 },
  'Worker restarts': { [ONE]: 0, [TWO_0]: 2, [TWO_1]: 3, [RECOVERING]: 0, [FROZEN]: 0 },
};

test("alerts and panels report a node's shared resources once, and a worker's own separately", async (t) => {
  if (toolOrSkip(t, 'promtool') === null) return;
  const { path, remove } = temporaryDirectory('promtool');
  t.after(remove);
  const queries = dashboardQueries();
  const firing = Object.entries(FIRING).flatMap(([name, labelSets]) =>
    labelSets.map((labels) => [`alertname="${name}",${labels}`, 1] as const),
  );
  const group = {
    interval: '5s',
    input_series: SERIES.flatMap(([name, labelSets, values]) =>
      labelSets.map((labels) => ({ series: `${name}{job="${JOB}",${labels}}`, values })),
    ),
    promql_expr_test: [
      expectation(
        'count by (alertname, instance, worker, path, mirror) (ALERTS{alertstate="firing"})',
        Object.fromEntries(firing),
      ),
      {
        ...expectation('count(ALERTS{alertname="OdradekLongMaintenance",alertstate="firing"})', { '': 1 }),
        eval_time: '125m',
      },
      ...Object.entries(PANELS).map(([title, samples]) =>
        expectation(queries.find(([each]) => each === title)?.[1] ?? assert.fail(title), samples),
      ),
    ],
  };
  const file = join(path, 'test.yml');
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [join(MONITORING_DIRECTORY, 'alerts.yml')], tests: [group] }),
  );
  await run('promtool', ['test', 'rules', file], { timeoutMs: 20_000 });
});

function expectation(expr: string, samples: Samples): object {
  const expected = Object.entries(samples).map(([labels, value]) => ({ labels: `{${labels}}`, value }));
  return { expr, eval_time: EVALUATION_TIME, exp_samples: expected };
}
