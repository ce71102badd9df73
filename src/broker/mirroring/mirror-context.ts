import type { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { ClientOptions, ClientPorts } from '../../client/cluster.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import type { ObjectStore } from '../../io/object-store.ts';
import type { BrokerCommand } from '../../protocol/mirrors/mirror-commands.ts';
import type { MirrorDefinition } from '../../protocol/mirrors/mirror-state.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';

export type SourceAccess =
  /** The options set `dryRun`, so that no request can modify the source. */
  | { readonly kind: 'cluster'; readonly options: ClientOptions }
  /** The caller closes the store. */
  | { readonly kind: 'bucket'; readonly store: ObjectStore; readonly keyPrefix: string };

/** One mirror on one broker. It is replaced when the definition changes. */
export interface MirrorContext {
  readonly brokerId: number;
  readonly clusterId: string;
  /** Without the dynamic configs. */
  readonly config: BrokerConfig;
  readonly definition: MirrorDefinition;
  readonly settings: MirrorSettings;
  readonly ports: ClientPorts;
  /** Limits repeated messages. */
  readonly logger: Logger;
  readonly metadataCache: MetadataCache;
  /** @throws BrokerError if this broker cannot resolve a secret or load a keystore */
  readonly openSource: () => SourceAccess;
  /** Does not wait for the result. */
  readonly createOffsetsTopic: () => void;
  /** Completes asynchronously and in bounded time. The local metadata may not have the change yet. */
  readonly submit: (
    command: BrokerCommand,
    done: (errorCode: ErrorCode, errorMessage: string | null) => void,
  ) => void;
}
