/** Reports the settings of Aiven's plugin that Odradek does not implement. */
import type { UnusedSettings } from './plugin-settings.ts';
import type { StoreLocation, StoreSettings } from './store-location.ts';

const UNCOMPRESSED = 'segments are uploaded without further compression; compressed objects stay readable';
const BUCKET_ENCRYPTION = "use the bucket's default encryption";

const UNUSED: readonly UnusedSettings[] = [
  {
    names: /^storage\.aws\.(credentials\.file|session\.token)$/,
    reason:
      'this source of credentials is not supported; use a role, the AWS_* variables, or credential_process ' +
      'in an AWS profile',
    isFatal: true,
  },
  {
    names: /^storage\..*\b(sse|kms|encryption)\b/,
    reason: `uploads do not request server-side encryption; ${BUCKET_ENCRYPTION}`,
    isFatal: true,
  },
  { names: /^compression\.heuristic\.enabled$/, reason: UNCOMPRESSED },
  { names: /^encryption\.key\./, reason: 'encrypted segments can be neither written nor read' },
  { names: /^(iceberg|structure\.provider)\./, reason: 'Iceberg is not supported' },
  {
    names: /^fetch\.((indexes|manifest)\.cache\.|chunk\.cache\.(?!path$|size$))/,
    reason: 'odradek.remote.cache.dir and odradek.remote.cache.bytes configure the cache',
  },
  {
    names: /^upload\.rate\.limit\.bytes\.per\.second$/,
    reason: 'limit uploads with remote.log.manager.copy.max.bytes.per.second',
  },
  {
    names: /^custom\.metadata\.fields\.include$/,
    reason: 'new segments do not record their object keys, so the key prefix must not change',
  },
  { names: /^key\.prefix\.mask$/, reason: 'log messages may contain the key prefix' },
  { names: /^metrics\./, reason: 'metrics are cumulative since startup' },
  { names: /^storage\.overwrite\.enabled$/, reason: 'every upload has a new key' },
  { names: /^storage\.s3\.api\.call\./, reason: 'a request times out when it stops making progress' },
  {
    names: /^storage\.(aws\.checksum\.check|s3\.legacy\.md5\.plugin)\.enabled$/,
    reason: 'uploads always carry Content-MD5, and the CRCs of downloaded batches are verified',
  },
];

export function reportUnsupportedSettings(plugin: StoreSettings, kind: StoreLocation['kind']): void {
  if (plugin.get('encryption.enabled'))
    plugin.reject(
      'encryption.enabled',
      `encrypted segments can be neither written nor read; for a new cluster, ${BUCKET_ENCRYPTION}`,
    );
  if (plugin.get('segment.format').toLowerCase() !== 'kafka')
    plugin.reject('segment.format', 'Iceberg is not supported; allowed: kafka');
  if (plugin.get('compression.enabled')) plugin.ignore('compression.enabled', UNCOMPRESSED);
  const otherBackends =
    kind === 's3'
      ? { names: /^storage\.(azure\.|gcs\.|root$)/, reason: 'the store is an S3 bucket' }
      : { names: /^storage\.(azure|gcs|aws|s3)\./, reason: 'the store is a directory' };
  plugin.reportUnused([otherBackends, ...UNUSED]);
}
