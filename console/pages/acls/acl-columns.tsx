import type { VNode } from 'preact';
import type { ListedAcl } from '../../../src/gateway/api/acls/model.ts';
import { groupLink, topicLink, transactionLink } from '../../shell/links.ts';
import { Badge } from '../../ui/badge.tsx';
import type { Column } from '../../ui/table/column.ts';

const RESOURCE_LINKS: Readonly<Record<string, (name: string) => string>> = {
  TOPIC: topicLink,
  GROUP: groupLink,
  TRANSACTIONAL_ID: transactionLink,
};

/** `DESCRIBE_CONFIGS` becomes `Describe configs`. */
export function labelOf(name: string): string {
  return name.slice(0, 1) + name.slice(1).toLowerCase().replaceAll('_', ' ').replace(/ id$/, ' ID');
}

export function aclKey(acl: ListedAcl): string {
  const { principal, host, permission, operation, resourceType, resourceName, patternType } = acl;
  return JSON.stringify([principal, host, permission, operation, resourceType, resourceName, patternType]);
}

/** `Allow User:alice Read on topic prefix app- from any host`. */
export function describeAcl(acl: ListedAcl): string {
  const resource = `${labelOf(acl.resourceType).toLowerCase()}${acl.patternType === 'PREFIXED' ? ' prefix' : ''}`;
  const host = acl.host === '*' ? 'any host' : acl.host;
  return `${labelOf(acl.permission)} ${acl.principal} ${labelOf(acl.operation)} on ${resource} ${acl.resourceName} from ${host}`;
}

export const ACL_COLUMNS: readonly Column<ListedAcl>[] = [
  { id: 'principal', header: 'Principal', cell: (acl) => acl.principal, sort: (acl) => acl.principal },
  {
    id: 'permission',
    header: 'Permission',
    width: '120px',
    cell: ({ permission }) => (
      <Badge tone={permission === 'DENY' ? 'danger' : 'success'}>{labelOf(permission)}</Badge>
    ),
    sort: (acl) => acl.permission,
  },
  {
    id: 'operation',
    header: 'Operation',
    width: '160px',
    cell: (acl) => labelOf(acl.operation),
    sort: (acl) => acl.operation,
  },
  {
    id: 'type',
    header: 'Resource type',
    width: '150px',
    cell: (acl) => labelOf(acl.resourceType),
    sort: (acl) => acl.resourceType,
  },
  {
    id: 'resource',
    header: 'Resource',
    cell: (acl) => <ResourceName acl={acl} />,
    sort: (acl) => acl.resourceName,
  },
  {
    id: 'host',
    header: 'Host',
    width: '140px',
    cell: ({ host }) => (host === '*' ? <span class="muted">Any</span> : host),
    sort: (acl) => acl.host,
  },
];

export function ResourceName({
  acl: { resourceType, resourceName, patternType },
}: {
  readonly acl: ListedAcl;
}): VNode {
  const note = patternType === 'PREFIXED' ? 'Prefix' : resourceName === '*' ? 'All' : null;
  const href = note === null ? RESOURCE_LINKS[resourceType]?.(resourceName) : undefined;
  return (
    <>
      <span class="mono">{href ? <a href={href}>{resourceName}</a> : resourceName}</span>{' '}
      {note && <Badge>{note}</Badge>}
    </>
  );
}
