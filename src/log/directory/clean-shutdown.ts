/** Returns the contents of `.kafka_cleanshutdown`, which records the broker epoch at shutdown. */
export function formatCleanShutdown(brokerEpoch: number): string {
  return JSON.stringify({ version: 0, brokerEpoch });
}

/**
 * Returns the broker epoch in the marker, or -1 if it is malformed. Even a malformed marker proves a clean
 * shutdown.
 */
export function parseCleanShutdown(text: string): number {
  try {
    const parsed = JSON.parse(text) as { version?: unknown; brokerEpoch?: unknown } | null;
    const epoch = parsed?.brokerEpoch;
    return parsed?.version === 0 && Number.isSafeInteger(epoch) ? (epoch as number) : -1;
  } catch (error) {
    if (error instanceof SyntaxError) return -1;
    throw error;
  }
}
