import { lineSink } from '../../io/process/output.ts';

export function printWarning(message: string): void {
  lineSink('stderr')(`Warning: ${message}`);
}
