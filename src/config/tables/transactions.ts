import { boolean, int, short } from '../definition.ts';
import { atLeast } from '../validation/value-rules.ts';

/** Configs for transactions and idempotent producers. */
export const transactionConfigs = {
  'add.partitions.to.txn.retry.backoff.max.ms': int({
    default: 100,
    rule: atLeast(0),
    importance: 'HIGH',
    doc:
      'Maximum time that the broker retries adding a partition to a transaction while the coordinator ' +
      'reports a concurrent transaction.',
  }),
  'add.partitions.to.txn.retry.backoff.ms': int({
    default: 20,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: "Backoff between the broker's attempts to add a partition to a transaction.",
  }),
  'producer.id.expiration.check.interval.ms': int({
    default: 600_000,
    rule: atLeast(1),
    importance: 'LOW',
    internal: true,
    doc: 'Interval between checks for expired producer ids.',
  }),
  'producer.id.expiration.ms': int({
    default: 86_400_000,
    rule: atLeast(1),
    importance: 'LOW',
    updateMode: 'cluster-wide',
    doc: 'Time that a partition retains the state of an inactive idempotent producer.',
  }),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int({
    default: 10_000,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Interval between checks for timed-out transactions to abort.',
  }),
  'transaction.max.timeout.ms': int({
    default: 900_000,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Maximum transaction timeout that a producer may request.',
  }),
  'transaction.partition.verification.enable': boolean({
    default: true,
    importance: 'LOW',
    updateMode: 'cluster-wide',
    doc:
      'Whether a transactional write is accepted only after the coordinator confirms that the partition ' +
      'is part of the transaction.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int({
    default: 3_600_000,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Interval between checks for expired transactional ids.',
  }),
  'transaction.state.log.load.buffer.size': int({
    default: 5_242_880,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Read buffer size, in bytes, for loading transaction state into a coordinator.',
  }),
  'transaction.state.log.min.isr': int({
    default: 2,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Minimum number of in-sync replicas for writes to __transaction_state.',
  }),
  'transaction.state.log.num.partitions': int({
    default: 50,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Number of partitions of __transaction_state; cannot be changed once the topic exists.',
  }),
  'transaction.state.log.replication.factor': short({
    default: 3,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Replication factor of __transaction_state.',
  }),
  'transaction.state.log.segment.bytes': int({
    default: 104_857_600,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Segment size of __transaction_state.',
  }),
  'transaction.two.phase.commit.enable': boolean({
    default: false,
    importance: 'LOW',
    doc: 'Whether producers may use two-phase commit, in which the coordinator never times out a transaction.',
  }),
  'transactional.id.expiration.ms': int({
    default: 604_800_000,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Time that the coordinator retains an unused transactional id.',
  }),
};
