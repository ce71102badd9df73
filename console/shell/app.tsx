/** The root component: the sign-in page, or the sidebar and the current page. */
import './shell.css';
import type { VNode } from 'preact';
import { useErrorBoundary, useLayoutEffect, useRef } from 'preact/hooks';
import type { SessionInfo } from '../../src/gateway/api/session-model.ts';
import { Button, LinkButton } from '../ui/button.tsx';
import { useQuery } from '../ui/data/query.ts';
import { Page } from '../ui/page.tsx';
import { EmptyState, ErrorState, Loading } from '../ui/states.tsx';
import { Toasts } from '../ui/toast.tsx';
import type { PageDefinition } from './page-definition.ts';
import { matchPath } from './paths.ts';
import { useLocation } from './router.ts';
import { sessionStore } from './session.ts';
import { Sidebar } from './sidebar.tsx';
import { SignIn } from './sign-in.tsx';
import { useStore } from './store.ts';

interface AppProps {
  readonly pages: readonly PageDefinition[];
}

export function App({ pages }: AppProps): VNode {
  const session = useStore(sessionStore);
  if (session === null) return <SessionLoader />;
  return session.signedIn ? <Layout pages={pages} /> : <SignIn />;
}

function SessionLoader(): VNode {
  const { data, error, refresh } = useQuery<SessionInfo>('session');
  useLayoutEffect(() => {
    if (data !== undefined) sessionStore.set(data);
  }, [data]);
  return <main class="centered">{error ? <ErrorState error={error} onRetry={refresh} /> : <Loading />}</main>;
}

function Layout({ pages }: AppProps): VNode {
  const { path } = useLocation();
  const main = useRef<HTMLElement>(null);
  const previousPath = useRef(path);
  useLayoutEffect(() => {
    if (previousPath.current === path) return;
    previousPath.current = path;
    // As after a page load, keyboard and screen reader users continue at the top of the new page.
    scrollTo(0, 0);
    (main.current?.querySelector('h1') ?? main.current)?.focus({ preventScroll: true });
  }, [path]);
  const skipToContent = (event: Event): void => {
    // The browser would resolve the fragment against the base URL and leave the page.
    event.preventDefault();
    main.current?.focus();
  };
  return (
    <div class="layout">
      <a class="skip-link" href="#main" onClick={skipToContent}>
        Skip to content
      </a>
      <Sidebar pages={pages} />
      <main id="main" ref={main} tabIndex={-1}>
        <CurrentPage key={path} pages={pages} path={path} />
      </main>
      <Toasts />
    </div>
  );
}

function CurrentPage({ pages, path }: AppProps & { readonly path: string }): VNode {
  const [error] = useErrorBoundary((caught) => reportError(caught));
  if (error) {
    return (
      <Page title="Unexpected error">
        <EmptyState
          icon="alert"
          title="This page could not be displayed"
          action={<Button onClick={() => location.reload()}>Reload</Button>}
        >
          {String(error)}
        </EmptyState>
      </Page>
    );
  }
  for (const page of pages) {
    const params = matchPath(page.path, path);
    if (params !== null) return <page.component params={params} />;
  }
  return (
    <Page title="Page not found">
      <EmptyState
        icon="search"
        title="There is no page at this address"
        action={<LinkButton href=".">Go to the overview</LinkButton>}
      />
    </Page>
  );
}
