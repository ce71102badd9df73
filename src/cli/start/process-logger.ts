import { createLogger, type Logger, type LogLevel } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import { writeLogLine } from '../../io/process/output.ts';
import { isTerminal, supportsColor } from '../../io/process/process.ts';

/** A logger that writes to standard output. */
export interface ProcessLogger {
  readonly logger: Logger;
  /** Whether the log format is human-readable rather than JSON. */
  readonly isHumanReadable: boolean;
}

export interface TerminalInfo {
  readonly isTerminal: boolean;
  readonly hasColor: boolean;
}

export function terminalInfo(): TerminalInfo {
  return { isTerminal: isTerminal('stdout'), hasColor: supportsColor('stdout') };
}

/** Creates the logger with the configured format and level. */
export function createProcessLogger(
  config: BrokerConfig,
  clock: Clock,
  terminal = terminalInfo(),
): ProcessLogger {
  const format = config.get('odradek.log.format');
  const isHumanReadable = format === 'human' || (format === 'auto' && terminal.isTerminal);
  const logger = createLogger({
    sink: writeLogLine,
    wallMs: () => clock.wallMs(),
    format: isHumanReadable ? 'human' : 'json',
    color: terminal.hasColor,
    level: config.get('odradek.log.level') as LogLevel,
  });
  return { logger, isHumanReadable };
}
