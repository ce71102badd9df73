/**
 * Returns a worker's directory inside one of its node's, which is usually a mount point. The name has no
 * hyphen, so it cannot be mistaken for a partition directory.
 */
export function workerDirectory(nodeDirectory: string, index: number): string {
  return `${nodeDirectory}/worker${index}`;
}
