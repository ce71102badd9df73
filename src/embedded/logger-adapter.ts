import { LineLogger, type LogFields, type Logger, nullLogger } from '../base/logger.ts';

/** Any logger with these four methods, such as `console`, pino, winston or this package's `Logger`. */
export type LoggerLike = Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>;

/**
 * Adapts an application's logger to `Logger`. Loggers with a `fatal` method (pino, bunyan) are passed the
 * fields before the message; all others get the message first, and are returned unchanged if they have a
 * `child` method.
 */
export function adaptLogger(logger: LoggerLike | undefined): Logger {
  if (logger === undefined) return nullLogger;
  const takesFieldsFirst = 'fatal' in logger && typeof logger.fatal === 'function';
  if (isLogger(logger) && !takesFieldsFirst) return logger;
  return new LineLogger({}, (level, message, inherited, lineFields) => {
    const fields: LogFields = { ...inherited, ...lineFields };
    if (takesFieldsFirst) Reflect.apply(logger[level], logger, [fields, message]);
    else if (Object.keys(fields).length === 0) logger[level](message);
    else logger[level](message, fields);
  });
}

function isLogger(logger: LoggerLike): logger is Logger {
  return 'child' in logger && typeof logger.child === 'function';
}
