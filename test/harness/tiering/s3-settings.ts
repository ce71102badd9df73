import { S3_CREDENTIALS, type S3Server } from './s3-servers.ts';

/** Returns the broker settings for the bucket of a test server, which `endpoint` may be a proxy for. */
export function s3BrokerSettings(server: S3Server, endpoint = server.endpoint): Record<string, string> {
  return {
    'odradek.remote.storage': `s3://${server.bucket}`,
    'rsm.config.storage.s3.endpoint.url': endpoint,
    'rsm.config.storage.s3.region': 'us-east-1',
    'rsm.config.storage.aws.access.key.id': S3_CREDENTIALS.accessKeyId,
    'rsm.config.storage.aws.secret.access.key': S3_CREDENTIALS.secretAccessKey,
  };
}
