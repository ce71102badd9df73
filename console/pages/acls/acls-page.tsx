import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { AclList, ClientConfigQuery, ListedAcl } from '../../../src/gateway/api/acls/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { setQueryParams, useLocation, useQueryChoice, useQueryParam } from '../../shell/router.ts';
import { useSession } from '../../shell/session.ts';
import { Button, IconButton } from '../../ui/button.tsx';
import { Card, CodeBlock } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster, refreshPermissions } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { Select, TextField } from '../../ui/form.tsx';
import { formatInt } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { ACL_COLUMNS, aclKey, describeAcl, labelOf } from './acl-columns.tsx';
import { RESOURCE_TYPES, toPrincipal } from './acl-draft.ts';
import { ClientConfigDialog } from './client-config-dialog.tsx';
import { CreateAclsDialog } from './create-acls-dialog.tsx';
import './acls.css';

const REFRESH_MS = 30_000;
const NO_FILTERS = { search: null, principal: null, type: null, resource: null, permission: null };
const PERMISSIONS = ['ALLOW', 'DENY'] as const;

export function AclsPage(): VNode {
  const params = useLocation().query;
  const [isCreating, setCreating] = useState(false);
  const [deleting, setDeleting] = useState<ListedAcl | null>(null);
  const [grantee, setGrantee] = useState<ClientConfigQuery | null>(null);
  const columns = useMemo(() => [...ACL_COLUMNS, deleteColumn(setDeleting)], []);
  const path = aclsPath(params);
  const query = useQuery<AclList>(path, { refreshMs: REFRESH_MS });
  if (query.error?.code === 'SECURITY_DISABLED') return <NoAuthorizer />;
  const refresh = (): void => {
    query.refresh();
    refreshPermissions();
  };
  const isDenied = query.error?.status === 403;
  const empty =
    path === 'acls' ? (
      <EmptyState icon="acls" title="No ACLs">
        Only super users have access, unless <code>allow.everyone.if.no.acl.found</code> is enabled.
      </EmptyState>
    ) : (
      <EmptyState
        icon="search"
        title="No matching ACLs"
        action={<Button onClick={() => setQueryParams(NO_FILTERS)}>Clear filters</Button>}
      />
    );
  const create = !isDenied && (
    <Button
      variant="primary"
      icon="plus"
      mutating
      requires={onCluster('ALTER')}
      onClick={() => setCreating(true)}
    >
      Create ACLs
    </Button>
  );
  return (
    <Page title="ACLs" description="Deny overrides Allow. Super users bypass all ACLs." actions={create}>
      {!isDenied && <Filters />}
      <QueryView query={query}>
        {({ acls, total }) => (
          <>
            {total > acls.length && (
              <Notice tone="warning">
                Showing the first {formatInt(acls.length)} of {formatInt(total)} matches. Narrow the filters
                to see the others.
              </Notice>
            )}
            <Table label="ACLs" rows={acls} columns={columns} rowKey={aclKey} empty={empty} />
          </>
        )}
      </QueryView>
      {isCreating && (
        <CreateAclsDialog
          principal={params.get('principal') ?? ''}
          onCreated={refresh}
          onGranted={setGrantee}
          onClose={() => setCreating(false)}
        />
      )}
      {grantee && !isCreating && <ClientConfigDialog client={grantee} onClose={() => setGrantee(null)} />}
      {deleting && <DeleteDialog acl={deleting} onDeleted={refresh} onClose={() => setDeleting(null)} />}
    </Page>
  );
}

function aclsPath(params: URLSearchParams): string {
  const principal = params.get('principal')?.trim();
  const resourceName = params.get('resource') || null;
  return withQuery('acls', {
    search: params.get('search') || null,
    principal: principal ? toPrincipal(principal) : null,
    resourceType: RESOURCE_TYPES.find((type) => type === params.get('type')),
    resourceName,
    effective: principal || resourceName ? 'true' : null,
    permission: PERMISSIONS.find((permission) => permission === params.get('permission')),
  });
}

function Filters(): VNode {
  const [search, setSearch] = useQueryParam('search');
  const [principal, setPrincipal] = useQueryParam('principal');
  const [type, setType] = useQueryChoice<string>('type', ['', ...RESOURCE_TYPES]);
  const [resource, setResource] = useQueryParam('resource');
  const [permission, setPermission] = useQueryChoice<string>('permission', ['', ...PERMISSIONS]);
  const options = (names: readonly string[]): { value: string; label: string }[] => [
    { value: '', label: 'All' },
    ...names.map((value) => ({ value, label: labelOf(value) })),
  ];
  return (
    <div class="toolbar">
      <TextField
        type="search"
        label="Search"
        placeholder="Principal or resource"
        value={search}
        onChange={setSearch}
      />
      <TextField
        type="search"
        label="For user"
        placeholder="alice"
        value={principal}
        onChange={setPrincipal}
      />
      <Select label="Resource type" value={type} options={options(RESOURCE_TYPES)} onChange={setType} />
      <TextField
        type="search"
        label="Applies to"
        placeholder="Resource name"
        value={resource}
        onChange={setResource}
      />
      <Select label="Permission" value={permission} options={options(PERMISSIONS)} onChange={setPermission} />
    </div>
  );
}

function deleteColumn(onDelete: (acl: ListedAcl) => void): Column<ListedAcl> {
  return {
    id: 'actions',
    header: 'Actions',
    hideHeader: true,
    width: '60px',
    align: 'right',
    cell: (acl) => (
      <IconButton
        icon="trash"
        label={`Delete: ${describeAcl(acl)}`}
        mutating
        requires={onCluster('ALTER')}
        onClick={() => onDelete(acl)}
      />
    ),
  };
}

interface DeleteDialogProps {
  readonly acl: ListedAcl;
  readonly onDeleted: () => void;
  readonly onClose: () => void;
}

function DeleteDialog({ acl, onDeleted, onClose }: DeleteDialogProps): VNode {
  const { user } = useSession();
  const remove = async (): Promise<void> => {
    await api.delete(withQuery('acls', acl));
    toast('Deleted the ACL');
    onDeleted();
  };
  return (
    <ConfirmDialog
      title="Delete ACL"
      confirmLabel="Delete ACL"
      {...(acl.permission === 'DENY' && { typeToConfirm: 'deny' })}
      onConfirm={remove}
      onClose={onClose}
    >
      <p>
        <strong>{describeAcl(acl)}</strong>
      </p>
      <p>
        {acl.permission === 'DENY'
          ? 'Deleting a Deny ACL can grant access.'
          : 'Clients that depend on this ACL lose access immediately.'}
        {acl.principal === 'User:*' && ' It applies to every user.'}
        {user !== null && acl.principal === `User:${user}` && ' It applies to you.'}
      </p>
    </ConfirmDialog>
  );
}

function NoAuthorizer(): VNode {
  return (
    <Page title="ACLs">
      <Card>
        <EmptyState icon="acls" title="This cluster has no authorizer">
          <div class="stack acls-setup">
            <p>
              Every client may do anything. To use ACLs, add these settings to all nodes and restart them. The
              super users must include the nodes' own principals.
            </p>
            <CodeBlock label="Settings that enable ACLs">
              {
                'authorizer.class.name=\\\n  org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin'
              }
            </CodeBlock>
          </div>
        </EmptyState>
      </Card>
    </Page>
  );
}
