import type { Workflow } from '../../../harness/console/workflow.ts';
import { SHELL_WORKFLOWS } from './shell.ts';

// biome-ignore format: one area per line
export const WORKFLOWS: readonly Workflow[] = [
  ...SHELL_WORKFLOWS,
];
