import type { ConnectionFlags } from '../command-options.ts';

/** Unparsed options of `odradek console`. */
export interface ConsoleFlags extends ConnectionFlags {
  readonly host: string;
  readonly port: string;
  readonly readOnly?: boolean;
  readonly pathPrefix: string;
  readonly allowedHosts?: string;
  readonly tlsKeystore?: string;
  readonly schemaRegistry?: boolean;
  readonly schemaRegistryPort?: string;
  readonly schemaRegistryTopic: string;
  readonly schemaRegistryUrl?: string;
}
