import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { JOB, MONITORING_DIRECTORY } from './prometheus.ts';

const VARIABLES = { __rate_interval: '10s', job: JOB, instance: '.*', topic: '.*', group: '.*' };

interface Panel {
  readonly title: string;
  readonly targets?: readonly { expr: string }[];
  /** The panels of a collapsed row. */
  readonly panels?: readonly Panel[];
}

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly type: string; readonly query: string }[] };
  readonly panels: readonly Panel[];
}

/** Returns the title and query of every panel and variable, with the variables filled in. */
export function dashboardQueries(): [string, string][] {
  const text = readFileSync(join(MONITORING_DIRECTORY, 'dashboard.json'), 'utf8');
  const filled = text.replaceAll(
    /\$(\w+)/g,
    (match, name) => VARIABLES[name as keyof typeof VARIABLES] ?? match,
  );
  const { templating, panels } = JSON.parse(filled) as Dashboard;
  const variables = templating.list
    .filter(({ type }) => type === 'query')
    .map(({ query }): [string, string] => {
      const [, selector, label] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? assert.fail(query);
      return [
        query,
        `label_replace(${selector}, "found", "yes", "${label}", ".+") and on (found) label_replace(vector(1), "found", "yes", "", "")`,
      ];
    });
  return [
    ...variables,
    ...panels
      .flatMap((panel) => [panel, ...(panel.panels ?? [])])
      .flatMap(({ title, targets = [] }) => targets.map(({ expr }): [string, string] => [title, expr])),
  ];
}
