/**
 * Finds names in ACLs, quotas and users that a cluster would store although they cannot match the intended
 * requests. Each function returns one sentence per problem, which says how to correct it.
 */
import { parseCidr } from '../metadata/acls/cidr.ts';
import { resourceTypeName } from './acl/acl-names.ts';

interface AclNames {
  readonly principal: string;
  readonly host: string;
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
}

const USER_PREFIX = 'User:';
const PREFIXED_PATTERN = 4;
const TOPIC_NAME = /^[\w.-]{1,249}$/;
const PADDING = /^[\s\p{C}]|[\s\p{C}]$/u;
/** As OpenSSL and keytool print a subject. A principal is in the form of RFC 2253. */
const PADDED_DISTINGUISHED_NAME = /^[A-Z]+ = |^[A-Z]+=.*(?<!\\), +[A-Z]+ ?=/;

export function aclProblems(acl: AclNames): string[] {
  return [...principalProblems(acl.principal), ...resourceProblems(acl), ...hostProblems(acl.host)];
}

/** @param entity names by Kafka's entity type, where null is the default. The broker validates addresses. */
export function quotaProblems(entity: Readonly<Record<string, string | null>>): string[] {
  const { user = null, 'client-id': clientId = null } = entity;
  if ([user, clientId].some((name) => name === '*' || name === '<default>'))
    return ['A quota has no wildcard. Select the default user or client ID instead of naming one.'];
  return [
    ...(user === null ? [] : userProblems(user)),
    ...(clientId === null ? [] : nameProblems('client ID', clientId)),
  ];
}

/** Checks the name with which a client authenticates. */
export function userProblems(name: string): string[] {
  if (name === '') return ['The user name is empty. Specify one.'];
  if (PADDED_DISTINGUISHED_NAME.test(name))
    return [`A certificate's user name has no spaces around , and =. Remove them from "${name}".`];
  if (!/^user:/i.test(name)) return nameProblems('user', name);
  return [`"${name}" is a principal, not a user name. Write "${name.slice(USER_PREFIX.length).trim()}".`];
}

function principalProblems(principal: string): string[] {
  if (principal === `${USER_PREFIX}*`) return [];
  if (principal.startsWith(USER_PREFIX)) return userProblems(principal.slice(USER_PREFIX.length));
  const name = principal.replace(/^\s*user:/i, '');
  return [`The principal "${principal}" never matches, because clients are users. Write "User:${name}".`];
}

function resourceProblems({ resourceType, resourceName: name, patternType }: AclNames): string[] {
  if (name === '*' && patternType !== PREFIXED_PATTERN) return [];
  if (name.includes('*'))
    return [`The * in "${name}" is not a wildcard. Use the exact name *, or a prefix without it.`];
  const type = resourceTypeName(resourceType);
  const problems = nameProblems(type.toLowerCase().replace('_', ' '), name);
  if (problems.length > 0 || type !== 'TOPIC' || TOPIC_NAME.test(name)) return problems;
  // The registry authorizes the subjects of a context as topics with such names.
  if (/^:\.[^:]+:/.test(name)) return [];
  return [`No topic can be named "${name}". Use letters, digits, periods, underscores and hyphens.`];
}

function hostProblems(host: string): string[] {
  const address = host.replace(/^::ffff:(?=[\d.]+$)/i, '');
  const block = parseCidr(address.includes('/') ? address : `${address}/0`);
  // An IPv4 address is compared as text, and a client's has no leading zeros.
  if (host === '*' || (block !== null && !/^(\d+\.)*0\d[\d.]*$/.test(address))) return [];
  return [`The host "${host}" never matches. Use one IP address, a CIDR block or *.`];
}

function nameProblems(noun: string, name: string): string[] {
  if (PADDING.test(name))
    return [`The ${noun} "${name}" starts or ends with a space or an invisible character. Remove it.`];
  // A distinguished name such as CN=*.example.com,O=b is one name.
  if (name.includes('=')) return [];
  if (name.includes(',')) return [`"${name}" is one ${noun}, not a list. Specify each separately.`];
  return name.includes('*') ? [`The * in the ${noun} "${name}" is not a wildcard. Use the exact name.`] : [];
}
