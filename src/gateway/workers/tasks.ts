/** The functions that run in workers. A worker loads each on first use. */
import type { TaskTable } from './messages.ts';
import type { WorkerPool } from './worker-pool.ts';

export const TASKS = {
  runRoute: async () => (await import('../offload/route-task.ts')).runRoute,
  analyzeSchema: async () => (await import('../registry/analysis/tasks.ts')).runSchemaTask,
} satisfies TaskTable;

export type Workers = WorkerPool<typeof TASKS>;
