import { topicOf } from '../../replication/replication-scenario.ts';
import type { TieringScenario } from '../../tiering/tiering-scenario.ts';
import type { Checker } from '../checker.ts';
import { AcknowledgedRecordsChecker } from '../records/acknowledged-records.ts';
import { ConsumedRecordsChecker } from '../records/consumed-records.ts';
import { IdempotenceChecker } from '../records/idempotence.ts';
import { OffsetConsistencyChecker } from '../records/offset-consistency.ts';
import { ProducerOrderChecker } from '../records/producer-order.ts';
import { ValidReadsChecker } from '../records/valid-reads.ts';
import { LeaderCompletenessChecker } from '../replication/leader-completeness.ts';
import { LogMatchingChecker } from '../replication/log-matching.ts';
import { ReadUpperBoundChecker } from '../replication/read-upper-bound.ts';
import { filterPartitions } from '../replication/replication-checkers.ts';
import { ReadCommittedChecker } from '../transactions/read-committed.ts';

/** Returns the checkers of client events. `TieringMonitor` and `Prober` run the others in this folder. */
export function tieringCheckers({ topics, transactors }: TieringScenario): Checker[] {
  const planOf = (partition: string) => topics.find(({ name }) => name === topicOf(partition));
  const isInternal = (partition: string): boolean => planOf(partition) === undefined;
  const isLossless = (partition: string): boolean => {
    const plan = planOf(partition);
    return plan !== undefined && !plan.hasUncleanElections && !plan.operations.includes('recreate');
  };
  const recordCheckers = [
    new AcknowledgedRecordsChecker(),
    new ConsumedRecordsChecker(),
    new OffsetConsistencyChecker(),
    new ProducerOrderChecker(),
    new ReadCommittedChecker((producer) => transactors.some(({ id }) => id === producer)),
  ];
  return [
    ...recordCheckers.map((checker) => filterPartitions(isLossless, checker)),
    // A retry is not recognized if the original batch was deleted before the new leader saw it.
    filterPartitions((name) => planOf(name)?.keepsAllRecords === true, new IdempotenceChecker(() => true)),
    // These two require logs that are entirely local.
    filterPartitions(isInternal, new LogMatchingChecker()),
    filterPartitions(isInternal, new LeaderCompletenessChecker()),
    new ReadUpperBoundChecker(),
    new ValidReadsChecker(),
  ];
}
