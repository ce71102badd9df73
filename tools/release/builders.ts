import { buildChart } from './chart.ts';
import { buildExecutableArchives } from './executable.ts';
import { buildGoModule } from './go.ts';
import { buildJar } from './jar.ts';
import { buildImages } from './image.ts';
import { buildNpm } from './npm.ts';
import type { Artifact, Release } from './release.ts';
import { buildWheels } from './wheel.ts';

/** The builders, by the name that `--only` takes. */
export const BUILDERS = {
  npm: buildNpm,
  chart: buildChart,
  executable: buildExecutableArchives,
  wheel: buildWheels,
  jar: buildJar,
  go: buildGoModule,
  image: buildImages,
} as const satisfies Record<string, (release: Release) => Promise<Artifact[]>>;

export type BuilderName = keyof typeof BUILDERS;
