import process from 'node:process';
import { MachineDown } from '../virtual/machine-down.ts';

/** A crash can also unwind a broker's promise callback. The run then completes it like any other. */
export function ignoreCrashRejections(): void {
  process.on('unhandledRejection', (error) => {
    if (!(error instanceof MachineDown)) throw error;
  });
}
