/** Facts about the local host that the configuration depends on. */
import { lookup } from 'node:dns/promises';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, networkInterfaces } from 'node:os';
import { cgroupCores } from '../node/cgroup-limits.ts';

const LOOKUP_TIMEOUT_MS = 3000;

/** Path of the quorum state file, relative to the metadata log directory. */
const QUORUM_STATE = '__cluster_metadata-0/quorum-state';

/** The number of cores that the process can use, given its CPU affinity and its cgroup's CPU quota. */
export function availableCores(): number {
  return Math.max(1, Math.min(availableParallelism(), Math.floor(cgroupCores())));
}

export function isFormatted(logDir: string): boolean {
  return existsSync(`${logDir}/meta.properties`);
}

/**
 * Whether the directory holds the metadata log of a static quorum (kraft.version 0) with a single voter.
 * Returns false if the state file is unreadable; startup reports that error later.
 */
export function hasSoleVoter(metadataLogDir: string): boolean {
  try {
    const state: unknown = JSON.parse(readFileSync(`${metadataLogDir}/${QUORUM_STATE}`, 'utf8'));
    const voters = (state as { readonly currentVoters?: unknown } | null)?.currentVoters;
    return Array.isArray(voters) && voters.length === 1;
  } catch {
    return false;
  }
}

/** Whether any address of `host` belongs to this machine. Returns null if the name cannot be resolved. */
export async function isLocalHost(host: string): Promise<boolean | null> {
  const localAddresses = new Set(
    Object.values(networkInterfaces()).flatMap((interfaces) =>
      (interfaces ?? []).map(({ address }) => address),
    ),
  );
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<null>((resolve) => {
    timer = setTimeout(resolve, LOOKUP_TIMEOUT_MS, null);
  });
  try {
    const addresses = await Promise.race([lookup(host, { all: true }), timeout]);
    return addresses === null
      ? null
      : addresses.some(({ address }) => localAddresses.has(address) || address.startsWith('127.'));
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}
