import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../base/steps.ts';
import { type TieredReplicaStatus, TieringCounters } from '../../tiering/tiering-status.ts';
import { tieredReplica } from '../testing/tiered-replica.ts';
import { renderFamilies } from './exposition.ts';
import { TIERING_FAMILIES } from './tiering-families.ts';
import { sampleTiering } from './tiering-sample.ts';

/** Renders with a limit of one series. Returns a lookup of the labels and values by the end of a name. */
function scrape(replicas: readonly TieredReplicaStatus[]): (name: string) => string[] {
  const counters = Object.assign(new TieringCounters(), { copyBytes: 5 });
  const tiering = finishSteps(
    sampleTiering({
      replicas: () => replicas,
      replica: () => null,
      counters: new Map(['', 'a', 'b'].map((topic) => [topic, counters])),
      cache: { usedBytes: 0, maxBytes: 0, hits: 0, misses: 0, activeDownloads: 0, queuedDownloads: 0 },
      deletedTopicBytes: 0,
    }),
  );
  const page = Buffer.concat(finishSteps(renderFamilies(TIERING_FAMILIES, { tiering }, 1))).toString();
  return (name) => page.match(new RegExp(`(?<=^\\w+${name}).*`, 'gm')) ?? [];
}

test('sizes count only leaders with replayed metadata, but problems count all replicas', () => {
  const problem = { kind: 'store', message: 'timeout', sinceMs: 0 } as const;
  const seriesOf = scrape([
    tieredReplica({ partition: 0, copyOverdueMs: 2000 }),
    tieredReplica({ partition: 1, copyOverdueMs: 3000 }),
    tieredReplica({ partition: 2, isLeader: false, problem }),
    tieredReplica({ partition: 3, isLoaded: false, problem }),
  ]);
  assert.deepEqual(seriesOf('remotelogsizebytes'), [' 200', '{topic="a"} 200']);
  assert.deepEqual(seriesOf('overdue_seconds'), ['{topic="a"} 3']);
  assert.deepEqual(seriesOf('loading_replicas'), [' 1']);
  assert.equal(seriesOf('failing_replicas')[0], '{reason="store"} 2');
});

test('totals include deleted topics and those over the series limit', () => {
  const seriesOf = scrape(['a', 'b', 'c'].map((topic) => tieredReplica({ topic, copyOverdueMs: 1000 })));
  assert.deepEqual(seriesOf('remotecopybytes_total'), [' 15', '{topic="a"} 5']);
  assert.deepEqual(seriesOf('remotecopylagbytes'), [' 60', '{topic="a"} 20', '{topic="(other)"} 40']);
  assert.deepEqual(seriesOf('overdue_seconds'), ['{topic="a"} 1', '{topic="(other)"} 1']);
});
