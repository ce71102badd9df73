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
import { createPorts } from '../../io/node/ports.ts';
import type { ObjectStoreConfig, ObjectStoreErrorCode } from '../../io/object-store.ts';
import { environment } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { probeStore } from './store-probe.ts';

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
    const store = ports.openObjectStore(remote.store);
    const key = `${remote.keyPrefix}odradek-check-${randomUuid(ports.random)}`;
    for (const { operation, error } of await probeStore(store, ports.clock, key, location))
      problems.push(
        `Remote storage failed the ${operation} check: ${error.message}`,
        remedy(remote.store, error.code),
      );
    store.close();
  } else if (!canWriteBelow(providerSources(), newRoot))
    problems.push(`The remote storage directory ${newRoot} does not exist and cannot be created`);
  const result = newRoot === null ? 'write, read, list and delete succeeded' : 'startup will create it';
  const redact = (line: string): string => redactSecrets(config.settings, line);
  return {
    problems: [...new Set(problems)].map(redact),
    summary: [redact(`remote storage ${location}: ${result}`)],
  };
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
