import { int, list } from '../definition.ts';

/** Configs of a client metrics subscription (KIP-714). */
export const clientMetricsConfigs = {
  'interval.ms': int({
    default: 300_000,
    importance: 'MEDIUM',
    doc: 'Interval at which matching clients push their metrics.',
  }),
  match: list({
    default: '',
    importance: 'MEDIUM',
    doc:
      'Patterns of the form attribute=regex. A client must match all of them; an empty list matches ' +
      'every client.',
  }),
  metrics: list({
    default: '',
    importance: 'MEDIUM',
    doc: 'Name prefixes of the metrics to collect; * collects all metrics.',
  }),
};
