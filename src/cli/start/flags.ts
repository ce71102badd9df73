import type { NewTopic } from '../../client/admin/admin.ts';
import type { ConfigFlags } from '../../config/sources/load-settings.ts';

/** Options of `odradek start`. */
export interface StartFlags extends ConfigFlags {
  /** Path of a properties file. */
  readonly config?: string;
  /** Address to bind to. */
  readonly host?: string;
  /** Topics to create before readiness is announced. */
  readonly topics?: readonly NewTopic[];
  /** Validate and print the config, then exit. */
  readonly check?: boolean;
  /** Number of nodes in the local cluster. */
  readonly nodes?: string;
  /** Enable TLS, authentication and ACLs with generated certificates. */
  readonly secure?: boolean;
  /** Comma-separated rack names for the local cluster's nodes. */
  readonly racks?: string;
  /** Internal option that `--nodes` passes to its child processes. */
  readonly member?: boolean;
  /** Internal option that `--workers` passes to its child processes. */
  readonly supervised?: boolean;
}
