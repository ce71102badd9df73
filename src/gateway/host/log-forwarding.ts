/** A child process logs through its parent. */
import { LineLogger, type LogFields, type Logger, type LogLevel } from '../../base/logger.ts';
import { describeError, isOperationalError } from '../../base/printable.ts';

export interface LogMessage {
  readonly type: 'log';
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

export function forwardingLogger(send: (message: LogMessage) => void): Logger {
  return new LineLogger({}, (level, message, inherited, fields) =>
    send({ type: 'log', level, message, fields: cloneable({ ...inherited, ...fields }) }),
  );
}

/** Copying an error to another process drops its `code`, without which the logger reports it as a bug. */
function cloneable(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      value instanceof Error && isOperationalError(value) ? describeError(value) : value,
    ]),
  );
}
