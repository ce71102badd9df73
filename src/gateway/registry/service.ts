/** The interface between the schema registry and the gateway that hosts it. */
import type { Logger } from '../../base/logger.ts';
import type { ClientOptions } from '../../client/cluster.ts';
import type { Caller, GatewayPorts } from '../auth/caller.ts';
import type { Workers } from '../workers/tasks.ts';

export interface RegistryOptions {
  readonly ports: GatewayPorts;
  /** The registry's own identity, which is used only to create, read and write `topic`. */
  readonly clientOptions: ClientOptions;
  readonly topic: string;
  /** Rejects every change, for a read-only console. */
  readonly readOnly: boolean;
  /** Rejects every change except the registration of a schema. */
  readonly registerOnly?: boolean;
  /** Parse and compare schemas. The caller closes them. */
  readonly workers: Pick<Workers, 'run'>;
  readonly logger: Logger;
}

export interface RegistryService {
  /**
   * Handles a request of Confluent's REST API. The gateway has already authenticated the caller, checked the
   * Host and Origin headers and limited the body's size. Requests wait while the topic is loading.
   */
  handle(request: Request, caller: Caller): Promise<Response>;
  close(): Promise<void>;
}
