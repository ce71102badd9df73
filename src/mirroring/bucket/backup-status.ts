/** One broker's part of the cluster's backup. */
export interface BackupStatus {
  readonly intervalMs: number;
  /** The time since the last complete backup began, or since startup. */
  readonly ageMs: number;
  readonly failureCount: number;
  readonly uploadedBytes: number;
  /** A failure that has persisted since `sinceMs`, by the wall clock. */
  readonly problem: { readonly message: string; readonly sinceMs: number } | null;
}
