/** The charts under test, and the names that the tests install them with. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT_DIRECTORY } from '../../../harness/environment.ts';

const CHART_PATH = 'deploy/helm/odradek';
/** Release 0.4.0. */
const RELEASED_COMMIT = '9fd2cda64ca1f37cd419d18bba1a67a8166a6a1a';

export const CHART = join(ROOT_DIRECTORY, CHART_PATH);
export const RELEASE = 'events';
export const NAMESPACE = 'shop';
export const NAME = `${RELEASE}-odradek`;
export const POD_DOMAIN = `${NAME}-nodes.${NAMESPACE}.svc.cluster.local`;

/** Writes an archive of the released chart into `directory`, and returns its path. */
export function releasedChart(directory: string): string {
  const path = join(directory, 'released.tgz');
  execFileSync(
    'git',
    ['archive', '--prefix=odradek/', `--output=${path}`, `${RELEASED_COMMIT}:${CHART_PATH}`],
    {
      cwd: ROOT_DIRECTORY,
    },
  );
  return path;
}
