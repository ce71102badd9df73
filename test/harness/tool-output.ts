/** Captures and normalizes the output of Apache Kafka's tools so that two clusters can be compared. */
import assert from 'node:assert/strict';
import type { KafkaTools } from './kafka-tools.ts';
import { untilHolds } from './wait.ts';

const TOOL_TIMEOUT_MS = 60_000;

interface Rule {
  readonly pattern: RegExp;
  readonly by: string | ((match: string) => string);
  readonly because: string;
}

/** Replacements applied to both outputs before the comparison. */
const FILTER: readonly Rule[] = [
  {
    pattern: /[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}/g,
    by: 'UUID',
    because: 'member IDs are random',
  },
  {
    pattern: /(?<= )[\w-]{22}(?= )/g,
    by: 'ID',
    because: 'consumer protocol member IDs are random base64 UUIDs',
  },
  {
    pattern: /127\.0\.0\.1:\d{5}/g,
    by: 'HOST:PORT',
    because: 'each broker listens on a different port',
  },
  {
    pattern: /\/[\w/-]*\/odradek-cluster-\w+/g,
    by: 'HOME',
    because: 'each cluster has a different directory',
  },
  { pattern: /(?<=\tTopicId: )[\w-]{22}/g, by: 'ID', because: 'topic IDs are random' },
  {
    pattern: /(?<=HOST:PORT +)\(\d+\)/g,
    by: '(ID)',
    because: 'coordinators are placed at random',
  },
  {
    pattern: /(?<=\t(Isr|Elr): )[\d,]+/g,
    by: (ids) => ids.split(',').sort().join(','),
    because: 'these lists are unordered sets',
  },
  { pattern: /^\d\d:\d\d:\d\d\.\d{3} /gm, by: '', because: 'warnings include a timestamp' },
  {
    pattern: /^\tat .*\n|^\t\.\.\. \d+ more\n/gm,
    by: '',
    because: 'stack traces depend on the thread of the tool, not on the broker',
  },
  {
    pattern: /^Option +Description +\n-[^]*?(?=\n\n|$(?![^]))/gm,
    by: 'USAGE',
    because: 'the usage text does not depend on the broker',
  },
  {
    pattern: /(Valid states are: ).*/g,
    by: '$1STATES',
    because: 'the tool prints the states in arbitrary order',
  },
];

/** A tool and its class data archive, which cuts its startup time to a third. */
export interface ToolCommand {
  readonly tools: KafkaTools;
  readonly mainClass: string;
  readonly archive: string;
}

/** Runs the tool with the arguments in `step` and returns its normalized output and exit code. */
export async function printed(
  { tools, mainClass, archive }: ToolCommand,
  bootstrap: string,
  step: string,
): Promise<string> {
  const args = ['--bootstrap-server', bootstrap, ...step.split(' ')];
  const options = { timeoutMs: TOOL_TIMEOUT_MS, expectCodes: 'any' } as const;
  const { code, stdout, stderr } = await tools.run(mainClass, args, options, archive);
  const text = FILTER.reduce(
    (left, { pattern, by }) =>
      typeof by === 'string' ? left.replace(pattern, by) : left.replace(pattern, by),
    `${stdout}\n${stderr}`,
  );
  return `${text}\nexit code ${code}`;
}

/** Matches a step that changes nothing. */
export const ONLY_LOOKS = /--(list|describe|verify|dry-run)\b/;

/**
 * Runs a step against two clusters and returns both outputs. A read-only step is retried while the outputs
 * differ, because changes propagate to the nodes asynchronously.
 */
export async function printedByBoth(
  command: ToolCommand,
  bootstraps: readonly string[],
  step: string,
): Promise<readonly string[]> {
  const take = () => Promise.all(bootstraps.map((bootstrap) => printed(command, bootstrap, step)));
  let outputs = await take();
  if (outputs[0] === outputs[1] || !ONLY_LOOKS.test(step)) return outputs;
  const areEqual = async (): Promise<void> => {
    outputs = await take();
    assert.equal(outputs[0], outputs[1]);
  };
  await untilHolds(areEqual).catch(() => undefined);
  return outputs;
}

/** Formats the lines that appear in only one of the outputs. */
export function differenceOf(step: string, ofKafka: string, ofOdradek: string): string {
  const [kafka, odradek] = [ofKafka.split('\n'), ofOdradek.split('\n')];
  const only = (lines: readonly string[], others: readonly string[], mark: string) =>
    lines.filter((line) => !others.includes(line)).map((line) => `  ${mark} ${line}`);
  return [step, ...only(kafka, odradek, 'Kafka:  '), ...only(odradek, kafka, 'Odradek:')].join('\n');
}
