/** Determines where remote segments are stored, from `odradek.remote.storage` or Aiven's settings. */
import { fileURLToPath } from 'node:url';
import { resolvePath } from '../../base/paths.ts';
import type { remoteStoreConfigs } from '../tables/remote-store.ts';
import type { PluginSettings } from './plugin-settings.ts';

export type StoreSettings = PluginSettings<typeof remoteStoreConfigs>;

export type StoreLocation =
  | { readonly kind: 'directory'; readonly root: string; readonly keyPrefix: string }
  | { readonly kind: 's3'; readonly bucket: string; readonly keyPrefix: string };

export const REMOTE_STORAGE = 'odradek.remote.storage';
export const URL_CREDENTIALS =
  'a URL must not contain credentials, a query or a fragment; set AWS_ACCESS_KEY_ID and ' +
  'AWS_SECRET_ACCESS_KEY instead';

const ALLOWED = 'allowed: s3://bucket, s3://bucket/prefix or a directory';
const NO_AZURE = 'Azure Blob Storage is not supported';
const NO_GCS =
  'the native API of Google Cloud Storage is not supported; use its S3 interface, with s3://bucket/prefix, ' +
  'AWS_ENDPOINT_URL=https://storage.googleapis.com and an HMAC key';
const BACKEND_CLASSES = {
  directory: 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
  s3: 'io.aiven.kafka.tieredstorage.storage.s3.S3Storage',
} as const;

/** Parses `odradek.remote.storage`, or returns what is wrong with it. */
export function parseStoreLocation(text: string, workingDirectory: string): StoreLocation | string {
  if (text.includes('${')) return 'it contains an unresolved variable';
  // A single letter is a Windows drive.
  const scheme = /^([a-z][a-z\d+.-]+):/i.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined)
    return /^s3\/\/|:\/\/|^~/.test(text)
      ? ALLOWED
      : { kind: 'directory', root: resolvePath(workingDirectory, text), keyPrefix: '' };
  if (/[@?#]/.test(text)) return URL_CREDENTIALS;
  if (scheme === 'file') return parseFileUrl(text, workingDirectory);
  if (/^gc?s$/.test(scheme)) return NO_GCS;
  if (/^(az|abfs|wasb)/.test(scheme)) return NO_AZURE;
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(?:\/(.*))?$/i.exec(text) ?? [];
  if (bucket === undefined) return `${ALLOWED}. Set a custom endpoint with AWS_ENDPOINT_URL`;
  const keyPrefix = path === '' || path.endsWith('/') ? path : `${path}/`;
  return keyPrefixProblem(keyPrefix) ?? { kind: 's3', bucket, keyPrefix };
}

/**
 * Combines the parsed `odradek.remote.storage`, if any, with Aiven's settings, which must agree with it.
 * Returns null only after reporting a problem.
 */
export function resolveStoreLocation(
  own: StoreLocation | null,
  plugin: StoreSettings,
  workingDirectory: string,
): StoreLocation | null {
  const location = own ?? backendLocation(plugin, workingDirectory);
  if (location === null) return null;
  if (own !== null) rejectContradictions(own, plugin, workingDirectory);
  const keyPrefix = location.keyPrefix || plugin.get('key.prefix');
  // S3 allows empty path elements, and the plugin may already have written such keys.
  const problem = keyPrefixProblem(
    location.kind === 's3' ? keyPrefix.replace(/(?<![^/])\//g, '') : keyPrefix,
  );
  if (problem !== null) plugin.reject('key.prefix', problem);
  return { ...location, keyPrefix };
}

function parseFileUrl(text: string, workingDirectory: string): StoreLocation | string {
  try {
    return { kind: 'directory', root: resolvePath(workingDirectory, fileURLToPath(text)), keyPrefix: '' };
  } catch {
    return ALLOWED;
  }
}

function keyPrefixProblem(keyPrefix: string): string | null {
  return /(^|\/)\.{0,2}\/|\p{Cc}/u.test(keyPrefix)
    ? 'the key prefix must not contain control characters, or a path element that is empty, "." or ".."'
    : null;
}

function backendLocation(plugin: StoreSettings, workingDirectory: string): StoreLocation | null {
  const backend = plugin.get('storage.backend.class') ?? '';
  if (backend === BACKEND_CLASSES.directory) {
    const root = plugin.get('storage.root');
    if (root !== null) return { kind: 'directory', root: resolvePath(workingDirectory, root), keyPrefix: '' };
    plugin.reject('storage.root', 'the FileSystemStorage backend needs a directory');
  } else if (backend === BACKEND_CLASSES.s3) {
    const bucket = plugin.get('storage.s3.bucket.name');
    if (bucket !== null && !/:\/\/|@/.test(bucket)) return { kind: 's3', bucket, keyPrefix: '' };
    plugin.reject('storage.s3.bucket.name', 'the S3Storage backend needs the name of a bucket');
  } else if (backend.endsWith('.GcsStorage')) plugin.reject('storage.backend.class', NO_GCS);
  else if (backend.endsWith('.AzureBlobStorage')) plugin.reject('storage.backend.class', NO_AZURE);
  else if (backend === '' && plugin.names.length === 0)
    plugin.report.reject(REMOTE_STORAGE, `a broker with tiered storage needs a store; ${ALLOWED}`);
  else {
    const classes = Object.values(BACKEND_CLASSES).join(' or ');
    plugin.reject('storage.backend.class', `allowed: ${classes}. Alternatively, set ${REMOTE_STORAGE}`);
  }
  return null;
}

function rejectContradictions(own: StoreLocation, plugin: StoreSettings, workingDirectory: string): void {
  const expected = [
    ['storage.backend.class', BACKEND_CLASSES[own.kind]],
    ['storage.root', own.kind === 'directory' ? own.root : null],
    ['storage.s3.bucket.name', own.kind === 's3' ? own.bucket : null],
    ['key.prefix', own.keyPrefix || plugin.get('key.prefix')],
  ] as const;
  for (const [name, value] of expected) {
    const text = plugin.explicit(name);
    if (text === null || (name === 'storage.root' ? resolvePath(workingDirectory, text) : text) === value)
      continue;
    plugin.reject(name, `it contradicts ${plugin.report.label(REMOTE_STORAGE)}; remove one of them`);
  }
}
