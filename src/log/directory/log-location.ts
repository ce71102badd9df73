/**
 * The path of a partition directory. All components of a log share one instance, so they all see a rename
 * immediately.
 */
export interface LogLocation {
  /** Absolute path. */
  path: string;
}
