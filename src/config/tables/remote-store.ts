import { boolean, int, javaClass, long, password, string } from '../definition.ts';
import { atLeast, between, nonEmptyString } from '../validation/value-rules.ts';

const MIB = 1 << 20;

/** The configs of Aiven's tiered storage plugin that Odradek reads. Their default prefix is `rsm.config.`. */
export const remoteStoreConfigs = {
  'chunk.size': int({
    default: 4 * MIB,
    rule: between(1, 2 ** 30 - 1),
    importance: 'LOW',
    doc: "Chunk size recorded in manifests, which is the unit in which Aiven's plugin reads a segment.",
  }),
  'compression.enabled': boolean({
    default: false,
    importance: 'LOW',
    doc: 'Has no effect: segments are uploaded as they are, and compressed objects are always readable.',
  }),
  'encryption.enabled': boolean({
    default: false,
    importance: 'LOW',
    doc: "Must be false. Use the bucket's default encryption instead.",
  }),
  'fetch.chunk.cache.path': string({
    default: null,
    rule: nonEmptyString,
    importance: 'LOW',
    doc: 'Default of odradek.remote.cache.dir.',
  }),
  'fetch.chunk.cache.size': long({
    default: -1,
    rule: atLeast(-1),
    importance: 'LOW',
    doc: 'Default of odradek.remote.cache.bytes, if fetch.chunk.cache.path is set.',
  }),
  'key.prefix': string({
    default: '',
    importance: 'MEDIUM',
    doc: 'Prefix of all object keys. No slash is appended.',
  }),
  'segment.format': string({ default: 'kafka', importance: 'LOW', doc: 'Must be kafka.' }),
  'storage.aws.access.key.id': password({
    importance: 'MEDIUM',
    doc: "Static access key ID. If unset, the AWS SDK's credential chain is used.",
  }),
  'storage.aws.certificate.check.enabled': boolean({
    default: true,
    importance: 'LOW',
    doc: 'Has no effect: certificates are always verified. Add a private CA with NODE_EXTRA_CA_CERTS.',
  }),
  'storage.aws.credentials.provider.class': javaClass({
    default: null,
    importance: 'LOW',
    doc: "Must be a provider in the AWS SDK's default credential chain, which is used in its place.",
  }),
  'storage.aws.secret.access.key': password({ importance: 'MEDIUM', doc: 'Static secret access key.' }),
  'storage.backend.class': javaClass({
    default: null,
    importance: 'MEDIUM',
    doc: "Aiven's S3Storage or FileSystemStorage class. Not needed with odradek.remote.storage.",
  }),
  'storage.root': string({
    default: null,
    rule: nonEmptyString,
    importance: 'MEDIUM',
    doc: 'Directory of the FileSystemStorage backend.',
  }),
  'storage.s3.bucket.name': string({
    default: null,
    rule: nonEmptyString,
    importance: 'MEDIUM',
    doc: 'Bucket of the S3Storage backend.',
  }),
  'storage.s3.endpoint.url': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'URL of an S3-compatible service. Defaults to AWS_ENDPOINT_URL, and then to Amazon S3.',
  }),
  'storage.s3.multipart.upload.part.size': int({
    default: 8 * MIB,
    rule: atLeast(5 * MIB),
    importance: 'LOW',
    doc: 'Size of each part of a multipart upload. Values above 16 MiB are reduced to that.',
  }),
  'storage.s3.path.style.access.enabled': boolean({
    default: false,
    importance: 'LOW',
    doc: 'Whether requests name the bucket in the path. If unset, they do with a custom endpoint.',
  }),
  'storage.s3.region': string({
    default: null,
    rule: nonEmptyString,
    importance: 'MEDIUM',
    doc: 'Region of the bucket. Defaults to AWS_REGION, and then to us-east-1.',
  }),
  'storage.s3.storage.class': string({
    default: null,
    rule: nonEmptyString,
    importance: 'LOW',
    doc: 'Storage class of uploaded objects. GLACIER and DEEP_ARCHIVE are rejected.',
  }),
};
