/** The messages between the gateway's worker thread and its host. */
import type { LogFields, LogLevel } from '../../base/logger.ts';
import type { GatewayUrls } from '../config.ts';

export type WorkerMessage =
  | { readonly type: 'ready'; readonly urls: GatewayUrls }
  | { readonly type: 'failed'; readonly code: string; readonly message: string }
  | { readonly type: 'log'; readonly level: LogLevel; readonly message: string; readonly fields: LogFields };

/** The only message that the host sends. */
export const CLOSE_MESSAGE = 'close';
