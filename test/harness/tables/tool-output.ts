/** Captures and normalizes the output of Apache Kafka's tools so that two clusters can be compared. */
import assert from 'node:assert/strict';
import type { KafkaTools } from '../brokers/kafka-tools.ts';
import { retryUntilPasses } from '../wait.ts';

const TOOL_TIMEOUT_MS = 60_000;

interface Rule {
  readonly pattern: RegExp;
  readonly replacement: string | ((match: string) => string);
  readonly reason: string;
}

/** Replacements applied to both outputs before the comparison. */
const NORMALIZATION_RULES: readonly Rule[] = [
  {
    pattern: /[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}/g,
    replacement: 'UUID',
    reason: 'member IDs are random',
  },
  {
    pattern: /(?<= )[\w-]{22}(?= )/g,
    replacement: 'ID',
    reason: 'consumer protocol member IDs are random base64 UUIDs',
  },
  {
    pattern: /127\.0\.0\.1:\d{5}/g,
    replacement: 'HOST:PORT',
    reason: 'each broker listens on a different port',
  },
  {
    pattern: /\/[\w/-]*\/odradek-cluster-\w+/g,
    replacement: 'HOME',
    reason: 'each cluster has a different directory',
  },
  { pattern: /(?<=\tTopicId: )[\w-]{22}/g, replacement: 'ID', reason: 'topic IDs are random' },
  {
    pattern: /(?<=HOST:PORT +)\(\d+\)/g,
    replacement: '(ID)',
    reason: 'coordinators are placed at random',
  },
  {
    pattern: /(?<=\t(Isr|Elr): )[\d,]+/g,
    replacement: (ids) => ids.split(',').sort().join(','),
    reason: 'these lists are unordered sets',
  },
  { pattern: /^\d\d:\d\d:\d\d\.\d{3} /gm, replacement: '', reason: 'warnings include a timestamp' },
  {
    pattern: /^\tat .*\n|^\t\.\.\. \d+ more\n/gm,
    replacement: '',
    reason: 'stack traces depend on the thread of the tool, not on the broker',
  },
  {
    pattern: /^Option +Description +\n-[^]*?(?=\n\n|$(?![^]))/gm,
    replacement: 'USAGE',
    reason: 'the usage text does not depend on the broker',
  },
  {
    pattern: /(Valid states are: ).*/g,
    replacement: '$1STATES',
    reason: 'the tool prints the states in arbitrary order',
  },
];

/** A tool and its JVM class data sharing archive, which cuts its startup time to a third. */
export interface ToolCommand {
  readonly tools: KafkaTools;
  readonly mainClass: string;
  readonly archive: string;
}

/**
 * Runs the tool with the space-separated arguments in `step` and returns its normalized output and exit code.
 */
export async function toolOutput(
  { tools, mainClass, archive }: ToolCommand,
  bootstrap: string,
  step: string,
): Promise<string> {
  const args = ['--bootstrap-server', bootstrap, ...step.split(' ')];
  const options = { timeoutMs: TOOL_TIMEOUT_MS, expectCodes: 'any' } as const;
  const { code, stdout, stderr } = await tools.run(mainClass, args, options, archive);
  // The branches are identical, but each selects a different overload of `replace`.
  const text = NORMALIZATION_RULES.reduce(
    (output, { pattern, replacement }) =>
      typeof replacement === 'string'
        ? output.replace(pattern, replacement)
        : output.replace(pattern, replacement),
    `${stdout}\n${stderr}`,
  );
  return `${text}\nexit code ${code}`;
}

/** Matches a tool command line that changes nothing. */
export const READ_ONLY_STEP = /--(list|describe|verify|dry-run)\b/;

/**
 * Runs a step (one tool command line) against two clusters and returns both outputs. A read-only step is
 * retried while the outputs differ, because changes propagate to the nodes asynchronously. If they never
 * match, the last outputs are returned.
 */
export async function toolOutputOfBoth(
  command: ToolCommand,
  bootstraps: readonly string[],
  step: string,
): Promise<readonly string[]> {
  const runOnBoth = () => Promise.all(bootstraps.map((bootstrap) => toolOutput(command, bootstrap, step)));
  let outputs = await runOnBoth();
  if (outputs[0] === outputs[1] || !READ_ONLY_STEP.test(step)) return outputs;
  const assertEqual = async (): Promise<void> => {
    outputs = await runOnBoth();
    assert.equal(outputs[0], outputs[1]);
  };
  await retryUntilPasses(assertEqual).catch(() => undefined);
  return outputs;
}

/** Formats the lines that appear in only one of the outputs. */
export function formatDiff(step: string, kafkaOutput: string, odradekOutput: string): string {
  const [kafka, odradek] = [kafkaOutput.split('\n'), odradekOutput.split('\n')];
  const uniqueLines = (lines: readonly string[], others: readonly string[], label: string) =>
    lines.filter((line) => !others.includes(line)).map((line) => `  ${label} ${line}`);
  return [step, ...uniqueLines(kafka, odradek, 'Kafka:  '), ...uniqueLines(odradek, kafka, 'Odradek:')].join(
    '\n',
  );
}
