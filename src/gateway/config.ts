/** The gateway's configuration. It is plain data, so that it can be passed to a child process. */
import type { TlsKeyStore } from '../io/tls.ts';

/** How to connect to one listener of a cluster. */
export interface ClusterListener {
  readonly bootstrap: readonly string[];
  /** Kafka client properties. Only the TLS settings may contain config provider variables. */
  readonly properties: ReadonlyMap<string, string>;
  /** See `ClientOptions.brokerAddresses`. */
  readonly brokerAddresses?: ReadonlyMap<number, string>;
}

/**
 * The listeners through which callers reach the cluster. Their properties never identify a principal: the
 * identity always comes from the caller.
 */
export type ClusterAccess =
  | { readonly anonymous: ClusterListener }
  | {
      /** For passwords and tokens. A password is tried with each mechanism in turn. */
      readonly sasl: (ClusterListener & { readonly mechanisms: readonly string[] }) | null;
      /** For client certificates. */
      readonly ssl: ClusterListener | null;
    };

export interface BindAddress {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
}

export interface ConsoleConfig extends BindAddress {
  readonly readOnly: boolean;
  /** Such as `/kafka`, or empty. */
  readonly pathPrefix: string;
}

export interface RegistryConfig extends BindAddress {
  readonly topic: string;
  /** The identity with which the registry reads and writes its topic. */
  readonly store: ClusterListener;
  readonly readOnly: boolean;
  /** Rejects every change except new schemas, which applications need in order to produce. */
  readonly registerOnly?: boolean;
}

/** A schema registry that runs elsewhere. */
export interface ExternalRegistryConfig {
  readonly url: string;
  /** The value of the Authorization header. */
  readonly authorization?: string | undefined;
  /** Whether to send each caller's own password or token instead of `authorization`. */
  readonly inheritsCredentials: boolean;
  /** PEM certificates to trust in place of Node's defaults. */
  readonly ca?: readonly string[] | undefined;
}

export interface GatewayConfig {
  readonly access: ClusterAccess;
  readonly console: ConsoleConfig | null;
  readonly registry: RegistryConfig | null;
  /** Used by the console if `registry` is null. */
  readonly externalRegistry: ExternalRegistryConfig | null;
  /** If set, both servers use HTTPS. */
  readonly keyStore: TlsKeyStore | null;
  /** Host names accepted in the Host header, besides `localhost` and IP addresses. `*` accepts any. */
  readonly allowedHosts: readonly string[];
}

export interface GatewayUrls {
  readonly console: string | null;
  readonly schemaRegistry: string | null;
}
