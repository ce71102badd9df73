/** The options that select records by their content and time. */
import type { Command } from 'commander';
import { parsePointInTime, toEpochMs } from '../../base/time.ts';
import type { FilterQuery } from '../../topic-data/filter/record-filter.ts';

export interface FilterFlags {
  readonly filter?: string;
  readonly grep?: string;
  readonly key?: string;
  readonly since?: string;
  readonly until?: string;
}

export function withFilterOptions(command: Command): Command {
  return command
    .option(
      '--since <time>',
      'start at this time: a timestamp (e.g. 2026-01-31T12:00:00, UTC by default) or an age (e.g. 90m, 7d)',
    )
    .option('--until <time>', 'select only records with an earlier timestamp')
    .option(
      '--filter <expression>',
      'select records by a CEL condition on key, value, headers, timestamp, partition and offset',
    )
    .option('--grep <text>', 'select records whose key, value or headers contain this text')
    .option('--key <key>', 'select records with this key');
}

/** @throws InvalidTimeError */
export function parseFilterQuery(
  { filter, grep, key, since, until }: FilterFlags,
  nowMs: number,
): FilterQuery {
  const time = (option: string, text: string | undefined): string | undefined =>
    text === undefined ? undefined : String(toEpochMs(parsePointInTime(option, text), nowMs));
  return { filter, q: grep, key, since: time('--since', since), until: time('--until', until) };
}
