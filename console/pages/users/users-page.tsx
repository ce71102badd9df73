import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { User, UserList } from '../../../src/gateway/api/users/model.ts';
import { principalLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useSession } from '../../shell/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button, IconButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { formatCount } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { ClientConfigDialog } from '../acls/client-config-dialog.tsx';
import { PasswordDialog } from './password-dialog.tsx';

type OpenDialog =
  | { readonly kind: 'password'; readonly user: User | null }
  | { readonly kind: 'delete' | 'connect'; readonly user: User };

const REFRESH_MS = 30_000;
const FILTER = { label: 'Filter users', text: (user: User): string => user.name };

export function UsersPage(): VNode {
  const query = useQuery<UserList>('users', { refreshMs: REFRESH_MS });
  const [dialog, setDialog] = useState<OpenDialog | null>(null);
  const columns = useMemo(() => userColumns(setDialog), []);
  const close = (): void => setDialog(null);
  const create = query.data && (
    <Button
      variant="primary"
      icon="plus"
      mutating
      requires={onCluster('ALTER')}
      onClick={() => setDialog({ kind: 'password', user: null })}
    >
      Create user
    </Button>
  );
  const empty = (
    <EmptyState icon="users" title="No SCRAM users">
      Users that authenticate with PLAIN, OAuth or a certificate are not stored in the cluster, so they are
      not listed.
    </EmptyState>
  );
  return (
    <Page
      title="Users"
      description="SCRAM credentials work on SASL listeners that enable their mechanism."
      actions={create}
    >
      <QueryView query={query}>
        {({ users }) => (
          <Table
            label="Users"
            rows={users}
            columns={columns}
            rowKey={(user) => user.name}
            filter={FILTER}
            defaultSort="name"
            empty={empty}
          />
        )}
      </QueryView>
      {dialog?.kind === 'password' && (
        <PasswordDialog user={dialog.user} onSaved={query.refresh} onClose={close} />
      )}
      {dialog?.kind === 'delete' && (
        <DeleteDialog name={dialog.user.name} onDeleted={query.refresh} onClose={close} />
      )}
      {dialog?.kind === 'connect' && (
        <ClientConfigDialog client={{ principal: `User:${dialog.user.name}` }} onClose={close} />
      )}
    </Page>
  );
}

function userColumns(open: (dialog: OpenDialog) => void): Column<User>[] {
  return [
    { id: 'name', header: 'Name', cell: (user) => user.name, sort: (user) => user.name },
    {
      id: 'mechanisms',
      header: 'Mechanisms',
      width: '300px',
      cell: ({ credentials }) =>
        credentials.map(({ mechanism, iterations }) => (
          <>
            <Badge title={formatCount(iterations, 'iteration')}>{mechanism}</Badge>{' '}
          </>
        )),
    },
    {
      id: 'acls',
      header: 'Access',
      width: '120px',
      cell: ({ name }) => (
        <a href={principalLink(`User:${name}`)} aria-label={`View ACLs of ${name}`}>
          View ACLs
        </a>
      ),
    },
    {
      id: 'actions',
      header: 'Actions',
      hideHeader: true,
      width: '130px',
      align: 'right',
      cell: (user) => (
        <>
          <IconButton
            icon="monitor"
            label={`Client configuration of ${user.name}`}
            onClick={() => open({ kind: 'connect', user })}
          />
          <IconButton
            icon="edit"
            label={`Change the password of ${user.name}`}
            mutating
            requires={onCluster('ALTER')}
            onClick={() => open({ kind: 'password', user })}
          />
          <IconButton
            icon="trash"
            label={`Delete ${user.name}`}
            mutating
            requires={onCluster('ALTER')}
            onClick={() => open({ kind: 'delete', user })}
          />
        </>
      ),
    },
  ];
}

interface DeleteDialogProps {
  readonly name: string;
  readonly onDeleted: () => void;
  readonly onClose: () => void;
}

function DeleteDialog({ name, onDeleted, onClose }: DeleteDialogProps): VNode {
  const isSelf = useSession().user === name;
  const remove = async (): Promise<void> => {
    await api.delete(withQuery('users', { name }));
    toast(`Deleted user ${name}`);
    onDeleted();
  };
  return (
    <ConfirmDialog
      title="Delete user"
      confirmLabel="Delete user"
      typeToConfirm={name}
      onConfirm={remove}
      onClose={onClose}
    >
      <p>
        <strong>{name}</strong> can no longer authenticate with SCRAM. Existing connections stay open, and the
        user's ACLs and quotas remain.
      </p>
      {isSelf && <p class="danger-text">You are signed in as this user.</p>}
    </ConfirmDialog>
  );
}
