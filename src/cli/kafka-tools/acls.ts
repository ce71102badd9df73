/** Defines `kafka-acls`. */
import type { Command } from 'commander';
import { type AclBinding, AclPattern, createAcls, deleteAcls } from '../../client/admin/acls.ts';
import { operationName, resourceTypeName } from '../../security/acl/acl-names.ts';
import { aclProblems } from '../../security/unmatchable.ts';
import { findAcls } from '../acls/acl-helpers.ts';
import { type ConnectionFlags, refuseUnlessForced, UsageError } from '../command-options.ts';
import { canPrompt } from '../../io/process/terminal.ts';
import { confirm, type Session, withSession } from '../session.ts';
import { type AclOptions, parseAcls, parsePrincipal, parseResourcePatterns } from './acl-options.ts';
import { type ToolFlags, toolWithActions } from './tool.ts';

interface AclsFlags extends ToolFlags, AclOptions {
  readonly principal?: readonly string[];
  readonly force?: boolean;
}

const RESOURCE_OPTIONS = [
  '--topic <topic>...',
  '--group <group>...',
  '--cluster',
  '--transactional-id <id>...',
  '--delegation-token <id>...',
  '--user-principal <principal>...',
  '--resource-pattern-type <type>',
];
const ACL_OPTIONS = [
  ...RESOURCE_OPTIONS,
  '--allow-principal <principal>...',
  '--allow-host <address>...',
  '--deny-principal <principal>...',
  '--deny-host <address>...',
  '--operation <operation>...',
  '--producer',
  '--consumer',
  '--idempotent',
  '--force',
];

export function aclsTool(): Command {
  return toolWithActions<AclsFlags>({
    '--list': { optional: [...RESOURCE_OPTIONS, '--principal <principal>...'], run: list },
    '--add': { optional: ACL_OPTIONS, run: add },
    '--remove': { optional: ACL_OPTIONS, run: remove },
  });
}

function list(flags: AclsFlags, connection: ConnectionFlags): Promise<void> {
  const patterns = parseResourcePatterns(flags);
  return withSession(connection, async (session) => {
    const acls = await findAcls(session.admin, patterns.length === 0 ? [{}] : patterns);
    if (flags.principal === undefined) printAcls(session, 'Current', acls);
    for (const principal of flags.principal?.map(parsePrincipal) ?? []) {
      session.out(`ACLs for principal \`${principal}\``);
      printAcls(
        session,
        'Current',
        acls.filter((acl) => acl.principal === principal),
      );
    }
  });
}

function add(flags: AclsFlags, connection: ConnectionFlags): Promise<void> {
  const acls = parseAcls(flags);
  if (acls.some(({ patternType }) => patternType === AclPattern.ANY || patternType === AclPattern.MATCH))
    throw new UsageError('--add requires a --resource-pattern-type of literal or prefixed');
  return withSession(connection, async (session) => {
    // Provisioning scripts rely on Kafka's accepting any ALLOW. A DENY that cannot match exposes data.
    refuseUnlessForced(acls.filter(({ permission }) => permission === 'deny').flatMap(aclProblems), flags);
    for (const problem of new Set(acls.flatMap(aclProblems))) session.note(`Warning: ${problem}`);
    printAcls(session, 'Adding', acls);
    for (const error of await createAcls(session.admin, acls)) if (error !== null) session.fail(error);
  });
}

function remove(flags: AclsFlags, connection: ConnectionFlags): Promise<void> {
  const { allowPrincipal, denyPrincipal, allowHost, denyHost, operation, producer, consumer, idempotent } =
    flags;
  const selectsEntries = [
    allowPrincipal,
    denyPrincipal,
    allowHost,
    denyHost,
    operation,
    producer,
    consumer,
    idempotent,
  ].some(Boolean);
  const filters = selectsEntries ? parseAcls(flags) : parseResourcePatterns(flags);
  if (filters.length === 0) throw new UsageError('specify a resource, such as --topic, --group or --cluster');
  if (flags.force !== true && !canPrompt())
    throw new UsageError('--remove requires --force without a terminal');
  return withSession(connection, async (session) => {
    const acls = await findAcls(session.admin, filters);
    if (flags.force !== true && acls.length > 0) {
      printAcls(session, 'Matching', acls);
      if (!(await confirm({}, 'Remove these ACLs'))) return;
    }
    for (const acl of acls) await deleteAcls(session.admin, acl);
  });
}

function printAcls(session: Session, label: string, acls: readonly AclBinding[]): void {
  for (const [resource, entries] of Map.groupBy(acls, formatResourcePattern)) {
    session.out(`${label} ACLs for resource \`${resource}\`:`);
    for (const { principal, host, operation, permission } of entries)
      session.out(
        `\t(principal=${principal}, host=${host}, operation=${operationName(operation)}, ` +
          `permissionType=${permission.toUpperCase()})`,
      );
    session.out('');
  }
}

function formatResourcePattern({ resourceType, resourceName, patternType }: AclBinding): string {
  const pattern = patternType === AclPattern.PREFIXED ? 'PREFIXED' : 'LITERAL';
  return `ResourcePattern(resourceType=${resourceTypeName(resourceType)}, name=${resourceName}, patternType=${pattern})`;
}
