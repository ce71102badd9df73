import { type StoreSettings, URL_CREDENTIALS } from './store-location.ts';

/** Mirrors `S3StoreConfig`, which documents the fields. */
export interface S3Settings {
  readonly kind: 's3';
  readonly bucket: string;
  readonly region: string | null;
  readonly endpoint: string | null;
  readonly usesPathStyle: boolean | null;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | null;
  readonly storageClass: string | null;
  readonly partBytes: number;
}

/** The AWS SDK's variables, in order of precedence. */
export const ENDPOINT_VARIABLES: readonly string[] = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'];

const ACCESS_KEY = 'storage.aws.access.key.id';
const SECRET_KEY = 'storage.aws.secret.access.key';
const PROVIDER = 'storage.aws.credentials.provider.class';
const JAVA_PROVIDER = /^software\.amazon\.awssdk\.auth\.credentials\.(\w+)CredentialsProvider$/;
const CHAIN_MEMBERS = [
  'Container',
  'EnvironmentVariable',
  'InstanceProfile',
  'Profile',
  'WebIdentityTokenFile',
];

export function s3Settings(plugin: StoreSettings, bucket: string): S3Settings {
  const storageClass = plugin.get('storage.s3.storage.class');
  if (storageClass === 'GLACIER' || storageClass === 'DEEP_ARCHIVE')
    plugin.reject('storage.s3.storage.class', 'consumers could not read archived objects');
  if (!plugin.get('storage.aws.certificate.check.enabled'))
    plugin.ignore(
      'storage.aws.certificate.check.enabled',
      'certificates are always verified; add a private CA with NODE_EXTRA_CA_CERTS',
    );
  checkProvider(plugin);
  return {
    kind: 's3',
    bucket,
    region: plugin.get('storage.s3.region'),
    endpoint: plugin.get('storage.s3.endpoint.url'),
    usesPathStyle: plugin.explicit('storage.s3.path.style.access.enabled'),
    credentials: staticCredentials(plugin),
    storageClass,
    partBytes: plugin.get('storage.s3.multipart.upload.part.size'),
  };
}

export function endpointProblem(url: string): string | null {
  if (/[@?#]/.test(url)) return URL_CREDENTIALS;
  return /^https?:\/\//i.test(url) && URL.canParse(url) ? null : 'allowed: an http:// or https:// URL';
}

function staticCredentials(plugin: StoreSettings): S3Settings['credentials'] {
  if (plugin.get(ACCESS_KEY) === null && plugin.get(SECRET_KEY) === null) return null;
  const reveal = (name: typeof ACCESS_KEY | typeof SECRET_KEY): string => {
    const text = plugin.get(name)?.reveal() ?? '';
    if (text === '') plugin.reject(name, 'static credentials need both an access key ID and a secret key');
    return text;
  };
  return { accessKeyId: reveal(ACCESS_KEY), secretAccessKey: reveal(SECRET_KEY) };
}

function checkProvider(plugin: StoreSettings): void {
  const className = plugin.get(PROVIDER);
  if (className === null) return;
  const provider = JAVA_PROVIDER.exec(className)?.[1] ?? '';
  if (plugin.get(ACCESS_KEY) !== null)
    plugin.reject(PROVIDER, 'it cannot be combined with static credentials');
  else if (CHAIN_MEMBERS.includes(provider))
    plugin.ignore(PROVIDER, "the AWS SDK's default credential chain is used, which includes this provider");
  else if (provider !== 'Default')
    plugin.reject(
      PROVIDER,
      "Odradek does not load Java classes; remove it to use the AWS SDK's default credential chain",
    );
}
