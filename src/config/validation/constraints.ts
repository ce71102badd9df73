/** Constraints that involve more than one config. */
import type { BrokerConfigName, BrokerConfigValue } from '../tables/broker.ts';
import type { ConfigReader, ReportProblem } from '../config-reader.ts';

/** Broker configs whose value is always a number. */
type NumberConfigName = {
  [K in BrokerConfigName]: BrokerConfigValue<K> extends number ? K : never;
}[BrokerConfigName];

/** Pairs in which the first value must not exceed the second. */
const ORDERED: readonly (readonly [NumberConfigName, NumberConfigName])[] = [
  ['replica.fetch.wait.max.ms', 'replica.socket.timeout.ms'],
  ['replica.fetch.wait.max.ms', 'replica.lag.time.max.ms'],
  ['group.consumer.min.heartbeat.interval.ms', 'group.consumer.heartbeat.interval.ms'],
  ['group.consumer.heartbeat.interval.ms', 'group.consumer.max.heartbeat.interval.ms'],
  ['group.consumer.min.session.timeout.ms', 'group.consumer.session.timeout.ms'],
  ['group.consumer.session.timeout.ms', 'group.consumer.max.session.timeout.ms'],
  ['group.share.min.heartbeat.interval.ms', 'group.share.heartbeat.interval.ms'],
  ['group.share.heartbeat.interval.ms', 'group.share.max.heartbeat.interval.ms'],
  ['group.share.min.session.timeout.ms', 'group.share.session.timeout.ms'],
  ['group.share.session.timeout.ms', 'group.share.max.session.timeout.ms'],
  ['group.share.min.record.lock.duration.ms', 'group.share.record.lock.duration.ms'],
  ['group.share.record.lock.duration.ms', 'group.share.max.record.lock.duration.ms'],
  ['group.streams.min.heartbeat.interval.ms', 'group.streams.heartbeat.interval.ms'],
  ['group.streams.heartbeat.interval.ms', 'group.streams.max.heartbeat.interval.ms'],
  ['group.streams.min.session.timeout.ms', 'group.streams.session.timeout.ms'],
  ['group.streams.session.timeout.ms', 'group.streams.max.session.timeout.ms'],
  ['group.streams.num.standby.replicas', 'group.streams.max.standby.replicas'],
  ['group.streams.num.warmup.replicas', 'group.streams.max.warmup.replicas'],
  ['group.streams.min.task.offset.interval.ms', 'group.streams.task.offset.interval.ms'],
  ['group.share.min.delivery.count.limit', 'group.share.delivery.count.limit'],
  ['group.share.delivery.count.limit', 'group.share.max.delivery.count.limit'],
  ['group.share.min.partition.max.record.locks', 'group.share.partition.max.record.locks'],
  ['group.consumer.min.assignment.interval.ms', 'group.consumer.assignment.interval.ms'],
  ['group.consumer.assignment.interval.ms', 'group.consumer.max.assignment.interval.ms'],
  ['group.share.min.assignment.interval.ms', 'group.share.assignment.interval.ms'],
  ['group.share.assignment.interval.ms', 'group.share.max.assignment.interval.ms'],
  ['group.streams.min.assignment.interval.ms', 'group.streams.assignment.interval.ms'],
  ['group.streams.assignment.interval.ms', 'group.streams.max.assignment.interval.ms'],
];

/** Pairs in which the first value must be less than the second. */
const STRICTLY_ORDERED: readonly (readonly [NumberConfigName, NumberConfigName])[] = [
  ['group.consumer.heartbeat.interval.ms', 'group.consumer.session.timeout.ms'],
  ['group.share.heartbeat.interval.ms', 'group.share.session.timeout.ms'],
  ['group.streams.heartbeat.interval.ms', 'group.streams.session.timeout.ms'],
];

/** Each cleaner thread needs more than this much of `log.cleaner.dedupe.buffer.size`. */
const MIN_DEDUPE_BUFFER_BYTES = 1024 * 1024;

/** Reports every violated constraint. */
export function checkConstraints(config: ConfigReader, report: ReportProblem): void {
  for (const [low, high] of ORDERED) {
    const limit = config.get(high);
    if (config.get(low) > limit) report(low, `allowed: at most ${high}, which is ${limit}`);
  }
  for (const [low, high] of STRICTLY_ORDERED) {
    const limit = config.get(high);
    if (config.get(low) >= limit) report(low, `allowed: less than ${high}, which is ${limit}`);
  }
  checkRecordLocks(config, report);
  checkLogTimes(config, report);
  checkNodeId(config, report);
  checkNetworkLimits(config, report);
  const cleaners = Math.max(1, config.get('log.cleaner.threads'));
  if (config.get('log.cleaner.dedupe.buffer.size') / cleaners <= MIN_DEDUPE_BUFFER_BYTES)
    report(
      'log.cleaner.dedupe.buffer.size',
      `allowed: more than ${MIN_DEDUPE_BUFFER_BYTES} bytes per cleaner thread (log.cleaner.threads)`,
    );
}

/** Before Kafka 4.3 introduced the maximum, values above its default were valid. They remain so. */
function checkRecordLocks(config: ConfigReader, report: ReportProblem): void {
  const high = 'group.share.max.partition.max.record.locks';
  const limit = config.get(high);
  if (config.isSet(high) && config.get('group.share.partition.max.record.locks') > limit)
    report('group.share.partition.max.record.locks', `allowed: at most ${high}, which is ${limit}`);
}

function checkLogTimes(config: ConfigReader, report: ReportProblem): void {
  const retentionConfig = (
    ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'] as const
  ).find((name) => config.get(name) !== null);
  if (retentionConfig !== undefined && config.get(retentionConfig) === 0)
    report(retentionConfig, 'allowed: 1 or more, or -1 to keep records forever');
  if ((config.get('log.roll.ms') ?? 1) < 1) report('log.roll.ms', 'allowed: 1 or more');
  if ((config.get('log.roll.jitter.ms') ?? 0) < 0) report('log.roll.jitter.ms', 'allowed: 0 or more');
}

function checkNodeId(config: ConfigReader, report: ReportProblem): void {
  const nodeId = config.get('node.id');
  const brokerId = config.get('broker.id');
  if (config.isSet('broker.id') && brokerId !== nodeId)
    report('broker.id', `it is a legacy synonym of node.id, which is ${nodeId}; set only node.id`);
}

function checkNetworkLimits(config: ConfigReader, report: ReportProblem): void {
  const queuedBytes = config.get('queued.max.request.bytes');
  const requestBytes = config.get('socket.request.max.bytes');
  if (queuedBytes > 0 && queuedBytes < requestBytes)
    report(
      'queued.max.request.bytes',
      `allowed: -1, or at least socket.request.max.bytes, which is ${requestBytes}`,
    );
  if (config.get('max.connections.per.ip') === 0 && config.get('max.connections.per.ip.overrides') === '')
    report(
      'max.connections.per.ip',
      'no client could connect; allowed: 1 or more, or 0 with max.connections.per.ip.overrides',
    );
}
