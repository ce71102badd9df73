// Worker process that runs the tasks sent by its parent, one at a time; see `jobs.ts`.
import process from 'node:process';
import { disableFastApiCalls } from '../../src/io/process/v8-flags.ts';
import { ignoreCrashRejections } from './crash-rejections.ts';
import { toReport, type Task } from '../runner/report.ts';
import { simulate } from '../runner/simulate.ts';

disableFastApiCalls();
ignoreCrashRejections();
process.on('message', (task: Task) => {
  simulate(task).then(
    (result) => process.send?.(toReport(task, result)),
    (error: unknown) => {
      // The unhandled rejection ends this process, and the parent then reports the task as failed.
      throw new Error('The simulation threw', { cause: error });
    },
  );
});
