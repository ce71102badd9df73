/** A partition's backup from before a loss. */
export interface KeptVersion {
  readonly topic: string;
  readonly partition: number;
  /** The value for `--backup`. */
  readonly backup: string;
  readonly key: string;
}

/** One broker's part of the cluster's backup. */
export interface BackupStatus {
  readonly intervalMs: number;
  /** The time since the last complete backup began, or since startup. */
  readonly ageMs: number;
  readonly failureCount: number;
  readonly uploadedBytes: number;
  readonly kept: readonly KeptVersion[];
  /** A failure that has persisted since `sinceMs`, by the wall clock. */
  readonly problem: { readonly message: string; readonly sinceMs: number } | null;
}
