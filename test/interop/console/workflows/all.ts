import type { Workflow } from '../../../harness/console/workflow.ts';
import { GROUP_WORKFLOWS } from './groups.ts';
import { SHELL_WORKFLOWS } from './shell.ts';
import { TOPIC_WORKFLOWS } from './topics.ts';

// biome-ignore format: one area per line
export const WORKFLOWS: readonly Workflow[] = [
  ...SHELL_WORKFLOWS,
  ...TOPIC_WORKFLOWS,
  ...GROUP_WORKFLOWS,
];
