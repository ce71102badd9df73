/** The messages between the gateway's process and its host. */
import type { GatewayConfig, GatewayUrls } from '../config.ts';
import type { LogMessage } from './log-forwarding.ts';

export type HostMessage =
  { readonly type: 'start'; readonly config: GatewayConfig } | { readonly type: 'close' };

/** After `failed` or `closed`, the host kills the process. */
export type GatewayMessage =
  | { readonly type: 'ready'; readonly urls: GatewayUrls }
  | { readonly type: 'failed'; readonly code: string; readonly message: string }
  | { readonly type: 'closed' }
  | LogMessage;
