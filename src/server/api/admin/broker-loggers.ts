/** The BROKER_LOGGER config resource (KIP-412): one node's log levels, which are kept in memory only. */
import { ErrorCode } from '../../../base/errors.ts';
import {
  LEVEL_NAMES,
  type LevelName,
  LOGGER_NAMES,
  type LogLevels,
  ROOT_LOGGER,
} from '../../../base/log-levels.ts';
import { levelsOf, type Logger } from '../../../base/logger.ts';
import { printable } from '../../../base/printable.ts';
import {
  type ConfigAlteration,
  type ConfigAlterationError,
  type ConfigOperation,
  ConfigOperationType,
} from '../../../metadata/configs/config-alterations.ts';

const MAX_ECHOED_LENGTH = 200;

export interface LoggerServices {
  readonly nodeId: number;
  readonly logger: Logger;
}

/** Returns the log levels that a resource name refers to, or the reason why it is invalid. */
export function resolveLogLevels(
  { nodeId, logger }: LoggerServices,
  resourceName: string,
): LogLevels | string {
  if (resourceName !== String(nodeId))
    return `Unexpected broker id, expected ${nodeId} but received ${printable(resourceName, MAX_ECHOED_LENGTH)}`;
  return levelsOf(logger) ?? "The log levels of an embedded broker are those of the application's logger";
}

/** Applies all operations of an alteration, or none if one is invalid. Returns null on success. */
export function alterLogLevels(
  services: LoggerServices,
  { resourceName, operations }: ConfigAlteration,
  validateOnly: boolean,
): ConfigAlterationError | null {
  const levels = resolveLogLevels(services, resourceName);
  if (typeof levels === 'string') return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: levels };
  const error = operations.map(validateOperation).find((result) => result !== null) ?? null;
  if (error !== null || validateOnly) return error;
  for (const { name, configOperation, value } of operations) {
    if (configOperation === ConfigOperationType.SET) levels.set(name, value as LevelName);
    else levels.unset(name);
    services.logger.warn('Changed a log level', {
      event: 'logger.level_changed',
      logger: name,
      newLevel: levels.levelOf(name),
    });
  }
  return null;
}

function validateOperation({ name, configOperation, value }: ConfigOperation): ConfigAlterationError | null {
  const isSet = configOperation === ConfigOperationType.SET;
  if (!isSet && configOperation !== ConfigOperationType.DELETE)
    return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'A log level can only be set or deleted' };
  if (!LOGGER_NAMES.includes(name))
    return {
      errorCode: ErrorCode.INVALID_CONFIG,
      errorMessage: `Unknown logger ${printable(name, MAX_ECHOED_LENGTH)}; the loggers are ${LOGGER_NAMES.join(', ')}`,
    };
  if (isSet && !LEVEL_NAMES.some((level) => level === value))
    return {
      errorCode: ErrorCode.INVALID_CONFIG,
      errorMessage: `Invalid level for logger ${name}; the levels are ${LEVEL_NAMES.join(', ')}`,
    };
  if (!isSet && name === ROOT_LOGGER)
    return {
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: 'The level of the root logger cannot be deleted',
    };
  return null;
}
