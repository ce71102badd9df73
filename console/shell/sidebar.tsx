import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { SessionInfo } from '../../src/gateway/api/session-model.ts';
import { Badge } from '../ui/badge.tsx';
import { IconButton } from '../ui/button.tsx';
import { api, apiUrl } from '../ui/data/api.ts';
import { Icon } from '../ui/icon.tsx';
import { toastError } from '../ui/toast.tsx';
import { Logo } from './logo.tsx';
import type { PageDefinition } from './page-definition.ts';
import { useLocation } from './router.ts';
import { sessionStore, useSession } from './session.ts';
import { useStore } from './store.ts';
import { setTheme, themeStore } from './theme.ts';

/** The order of the entries, by first path segment. Any other entry comes last. */
const NAV_ORDER = [
  '',
  'topics',
  'groups',
  'clients',
  'transactions',
  'mirrors',
  'schemas',
  'acls',
  'users',
  'quotas',
];

const THEMES = [
  { preference: 'system', label: 'System theme', icon: 'monitor' },
  { preference: 'light', label: 'Light theme', icon: 'sun' },
  { preference: 'dark', label: 'Dark theme', icon: 'moon' },
] as const;

export function Sidebar({ pages }: { readonly pages: readonly PageDefinition[] }): VNode {
  const session = useSession();
  const { path } = useLocation();
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(false), [path]);
  const entries = pages
    .flatMap((page) => (page.nav ? [{ ...page.nav, path: page.path }] : []))
    .toSorted((a, b) => rank(a.path) - rank(b.path));
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <div class="brand">
        <Logo />
        <span>Odradek</span>
        {session.readOnly && <Badge tone="warning">Read-only</Badge>}
        <IconButton icon="menu" label="Menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)} />
      </div>
      <nav aria-label="Main">
        {entries.map((entry) => (
          <a
            key={entry.path}
            href={entry.path || '.'}
            aria-current={firstSegment(entry.path) === firstSegment(path) ? 'page' : undefined}
          >
            <Icon name={entry.icon} />
            {entry.label}
          </a>
        ))}
      </nav>
      <div class="sidebar-footer">
        <a href={apiUrl('openapi.json')} target="_blank" rel="noreferrer">
          <Icon name="external" />
          OpenAPI description
        </a>
        {session.signInMethods.length > 0 && (
          <div class="sidebar-row">
            <Icon name="user" />
            <span class="truncate" title={session.user ?? undefined}>
              {session.user ?? 'Signed in'}
            </span>
            <IconButton icon="signOut" label="Sign out" onClick={signOut} />
          </div>
        )}
        <div class="sidebar-row">
          <span class="muted truncate">Version {session.version}</span>
          <ThemeSwitch />
        </div>
      </div>
    </header>
  );
}

function ThemeSwitch(): VNode {
  const theme = useStore(themeStore);
  return (
    <div class="theme-switch" role="group" aria-label="Theme">
      {THEMES.map(({ preference, label, icon }) => (
        <IconButton
          key={preference}
          icon={icon}
          label={label}
          aria-pressed={theme.preference === preference}
          onClick={() => setTheme(preference)}
        />
      ))}
    </div>
  );
}

function signOut(): void {
  api.delete<SessionInfo>('session').then((session) => sessionStore.set(session), toastError);
}

function firstSegment(path: string): string {
  return path.split('/')[0] ?? '';
}

function rank(path: string): number {
  const index = NAV_ORDER.indexOf(firstSegment(path));
  return index === -1 ? NAV_ORDER.length : index;
}
