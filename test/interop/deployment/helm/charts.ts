/** The charts under test, and the names that the tests install them with. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT_DIRECTORY } from '../../../harness/environment.ts';

const CHART_PATH = 'deploy/helm/odradek';
/** Release 0.3.0, the first with a chart. */
const RELEASED_COMMIT = 'd9c3d0b747ab2726d512e91b563c25fb14f4b236';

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
