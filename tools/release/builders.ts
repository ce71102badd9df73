import { buildChart } from './chart.ts';
import { buildExecutableArchives } from './executable.ts';
import { buildNpm } from './npm.ts';
import type { Artifact, Release } from './release.ts';

/** The builders, by the name that `--only` takes. */
export const BUILDERS = {
  npm: buildNpm,
  chart: buildChart,
  executable: buildExecutableArchives,
} as const satisfies Record<string, (release: Release) => Promise<Artifact[]>>;

export type BuilderName = keyof typeof BUILDERS;
