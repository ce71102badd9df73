import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { PeerSecurity } from '../../src/security/peer-security.ts';
import { type MetadataRecord, metadataRecord } from '../../src/metadata/metadata-record.ts';
import { PlainClient } from '../../src/security/sasl/plain-client.ts';

/** `node` is a super user, `app` has ACLs for everything, `intruder` can authenticate and has no ACLs. */
const USERS = ['node', 'app', 'intruder'] as const;

const JAAS = [
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node-secret"',
  ...USERS.map((user) => `user_${user}="${user}-secret"`),
].join(' ');

/** Enables SASL/PLAIN on every listener, and the standard authorizer. */
export const SECURED_SETTINGS: Readonly<Record<string, string>> = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'inter.broker.listener.name': 'PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'listener.name.plaintext.plain.sasl.jaas.config': `${JAAS};`,
  'listener.name.controller.plain.sasl.jaas.config': `${JAAS};`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:node',
};

/** Protocol codes for the topic, group, cluster and transactional ID resource types. */
const RESOURCES = [
  { resourceType: 2, resourceName: '*' },
  { resourceType: 3, resourceName: '*' },
  { resourceType: 4, resourceName: 'kafka-cluster' },
  { resourceType: 5, resourceName: '*' },
] as const;
const LITERAL = 3;
const ALL_OPERATIONS = 2;
const ALLOW = 3;

/** Returns the ACLs for `app` as bootstrap records. */
export function aclRecords(): MetadataRecord[] {
  return RESOURCES.map((resource, i) =>
    metadataRecord('AccessControlEntryRecord', {
      ...resource,
      id: `acl${i}${ZERO_UUID.slice(4)}`,
      patternType: LITERAL,
      principal: 'User:app',
      host: '*',
      operation: ALL_OPERATIONS,
      permissionType: ALLOW,
    }),
  );
}

/** Returns the client security settings for authenticating as `user`. */
export function clientSecurityFor(user: (typeof USERS)[number]): PeerSecurity {
  return { tls: null, createSaslClient: () => new PlainClient(user, `${user}-secret`) };
}

/** Whether `line` is an audit log entry that denies a request from an authorized principal. */
export function isUnexpectedDenial(line: string): boolean {
  return line.includes('"result":"denied"') && !line.includes('"User:intruder"');
}
