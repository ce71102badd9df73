/** IPC messages between the supervisor and a worker. */
import type { Settings } from '../../config/settings.ts';
import type { HttpBody, HttpResponse } from '../../io/http.ts';
import type { TerminalInfo } from '../start/process-logger.ts';

export interface StartMessage {
  readonly type: 'start';
  readonly settings: Settings;
  /** See `BrokerOptions`. */
  readonly wereFormatted: boolean;
  /** Describes the supervisor's output, to which the worker's is copied. */
  readonly terminal: TerminalInfo;
}

export type SupervisorMessage =
  | StartMessage
  | { readonly type: 'ping' }
  /** A request to the worker's admin server. */
  | { readonly type: 'request'; readonly path: string }
  /** See `Broker.prepareShutdown`. */
  | { readonly type: 'leave'; readonly isClusterStopping: boolean }
  | { readonly type: 'close' };

export type WorkerMessage =
  /** `opened` from worker 0 means that the directories of all workers are formatted. */
  | { readonly type: 'opened' | 'ready' | 'left' | 'pong' }
  | { readonly type: 'failed'; readonly code: string; readonly message: string }
  | { readonly type: 'response'; readonly path: string; readonly response: HttpResponse<HttpBody> };
