import { randomInt } from 'node:crypto';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { allFaults } from './faults/all-faults.ts';
import type { Fault } from './faults/fault.ts';
import { DEFAULT_TIMEOUTS, SHORT_TIMEOUTS, type Timeouts } from './timeouts.ts';

/** The parsed command line. */
export interface Options {
  readonly minutes: number;
  readonly nodes: number;
  /** Dedicated controllers in addition to `nodes`. */
  readonly controllers: number;
  /** Broker processes on each of the `nodes`. */
  readonly workers: number;
  readonly sasl: boolean;
  readonly timeouts: Timeouts;
  readonly seed: number;
  readonly replicationFactor: number;
  readonly target: 'odradek' | 'kafka';
  readonly faults: readonly Fault[];
  /** Commit from which to run a rolling upgrade, or null. */
  readonly from: string | null;
}

/** Prints a usage error and exits. */
export function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

/** Parses the command line. Exits if it is invalid. */
export function readOptions(): Options {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '5' },
      nodes: { type: 'string', default: '3' },
      controllers: { type: 'string', default: '0' },
      workers: { type: 'string', default: '1' },
      sasl: { type: 'boolean', default: false },
      'default-timeouts': { type: 'boolean', default: false },
      seed: { type: 'string', default: String(randomInt(2 ** 31)) },
      replicas: { type: 'string', default: '3' },
      target: { type: 'string', default: 'odradek' },
      faults: { type: 'string' },
      from: { type: 'string' },
    },
  });
  const { target, from = null } = values;
  const minutes = Number(values.minutes);
  const nodes = parseInteger('nodes', values.nodes, 1, 9);
  if (!(minutes > 0 && minutes <= 600)) fail('--minutes must be a number above 0 and at most 600');
  if (target !== 'odradek' && target !== 'kafka') fail('--target must be odradek or kafka');
  if (from !== null && target !== 'odradek') fail('--from cannot be combined with --target kafka');
  const workers = parseInteger('workers', values.workers, 1, target === 'odradek' && from === null ? 4 : 1);
  const faults = allFaults(workers);
  const names = [...new Set(faults.map(({ kind }) => kind))];
  const requested = values.faults?.split(',') ?? names;
  const unknown = requested.find((name) => !names.includes(name));
  if (unknown !== undefined)
    fail(`unknown fault "${unknown}" in --faults; expected one of ${names.join(', ')}`);
  return {
    minutes,
    nodes,
    workers,
    controllers: parseInteger('controllers', values.controllers, 0, 5),
    sasl: values.sasl,
    timeouts: values['default-timeouts'] ? DEFAULT_TIMEOUTS : SHORT_TIMEOUTS,
    seed: parseInteger('seed', values.seed, 0, 2 ** 31),
    replicationFactor: parseInteger('replicas', values.replicas, 1, nodes),
    target,
    faults: faults.filter(({ kind }) => requested.includes(kind)),
    from,
  };
}

function parseInteger(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < min || value > max)
    fail(`--${name} must be an integer from ${min} to ${max}, got ${text}`);
  return value;
}
