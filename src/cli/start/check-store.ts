/** The part of `odradek start --check` that covers tiered storage. */
import { randomUuid } from '../../base/uuid.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { canWriteBelow } from '../../config/remote/cache-directory.ts';
import { ENDPOINT_VARIABLES } from '../../config/remote/s3-settings.ts';
import {
  REMOTE_CACHE_DIR,
  type RemoteStorageConfig,
  remoteStorageConfig,
} from '../../config/remote-storage.ts';
import { redactSecrets } from '../../config/settings.ts';
import type { Disk } from '../../io/disk.ts';
import { createPorts, type Ports } from '../../io/node/ports.ts';
import type { ObjectStoreConfig, ObjectStoreErrorCode } from '../../io/object-store.ts';
import { environment } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { type ProbeFailure, probeStore } from './store-probe.ts';

export interface StoreCheck {
  readonly problems: readonly string[];
  /** Lines to print if there are no problems. */
  readonly summary: readonly string[];
}

/** @param storeToCreate returns the store's directory if it is missing and startup would create it */
export async function checkStore(
  config: BrokerConfig,
  storeToCreate: (disk: Disk) => string | null,
): Promise<StoreCheck> {
  const remote = remoteStorageConfig(config);
  if (remote === null) return { problems: [], summary: [] };
  const ports = createPorts({ prefer: 'portable' });
  const location = describeLocation(remote);
  const problems: string[] = [];
  if (!canWriteBelow(providerSources(), remote.cacheDir))
    problems.push(`The remote storage cache ${remote.cacheDir} is not writable; set ${REMOTE_CACHE_DIR}`);
  const newRoot = storeToCreate(ports.disk);
  if (newRoot === null) {
    for (const { operation, error } of await probe(ports, remote, location))
      problems.push(
        `Remote storage failed the ${operation} check: ${error.message}`,
        remedy(remote.store, error.code),
      );
  } else if (!canWriteBelow(providerSources(), newRoot))
    problems.push(`The remote storage directory ${newRoot} does not exist and cannot be created`);
  const result = newRoot === null ? 'write, read, list and delete succeeded' : 'startup will create it';
  const redact = (line: string): string => redactSecrets(config.settings, line);
  return {
    problems: [...new Set(problems)].map(redact),
    summary: [redact(`remote storage ${location}: ${result}`)],
  };
}

/**
 * A directory store creates the directories of a key and removes empty ones, so the probe object goes into
 * the deepest directory of the prefix that exists.
 */
async function probe(
  ports: Ports,
  { store: config, keyPrefix }: RemoteStorageConfig,
  location: string,
): Promise<ProbeFailure[]> {
  const name = `odradek-check-${randomUuid(ports.random)}`;
  const attempt = (target: ObjectStoreConfig, key: string): Promise<ProbeFailure[]> => {
    const store = ports.openObjectStore(target);
    return probeStore(store, ports.clock, key, location).finally(() => store.close());
  };
  if (config.kind === 's3') return await attempt(config, `${keyPrefix}${name}`);
  for (const directories = keyPrefix.split('/').slice(0, -1); ; directories.pop()) {
    const failures = await attempt({ ...config, root: [config.root, ...directories].join('/') }, name);
    if (directories.length === 0 || failures[0]?.error.code !== 'no-bucket') return failures;
  }
}

function describeLocation({ store, keyPrefix }: RemoteStorageConfig): string {
  if (store.kind === 'directory') return `${store.root}/${keyPrefix}`;
  const endpoint = store.endpoint ?? ENDPOINT_VARIABLES.map((name) => environment()[name]).find(Boolean);
  return `s3://${store.bucket}/${keyPrefix}${endpoint === undefined ? '' : ` at ${endpoint}`}`;
}

function remedy(store: ObjectStoreConfig, code: ObjectStoreErrorCode): string {
  if (store.kind === 'directory')
    return code === 'no-bucket'
      ? 'Mount or create the directory'
      : "Check the directory's permissions and volume";
  if (code === 'no-bucket') return 'Create the bucket, or correct its name';
  if (code !== 'denied')
    return 'Check the endpoint and the region. For a private CA, set NODE_EXTRA_CA_CERTS';
  const source =
    store.credentials === null ? 'from the AWS_* variables, profile or role' : 'in storage.aws.*';
  return `Check the credentials ${source}, and their permissions on the bucket`;
}
