/** Runs browser workflows against three real nodes, each as a test with its own browser session. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { type APIRequestContext, type Browser, type Page, request } from 'playwright-core';
import { toolOrSkip } from '../environment.ts';
import { IS_FULL } from '../rounds.ts';
import { eventually, TIMEOUT_FACTOR } from '../wait.ts';
import { type ConsoleSession, launchBrowser, withSessions } from './browser.ts';
import { ConsoleCluster, type Grant, type Scope, type User } from './console-cluster.ts';

const WAIT = { timeoutMs: 15_000, intervalMs: 200 };

export interface Workflow {
  /** The test's title, which `--test-name-pattern` selects. */
  readonly name: string;
  /** Restricts the workflow to one kind of cluster. */
  readonly only?: 'plain' | 'secured';
  /** All workflows share a cluster, so each must use its own topic, group and user names. */
  readonly run: (fixture: ConsoleFixture) => Promise<void>;
}

export interface ConsoleFixture extends Pick<ConsoleSession, 'url' | 'goto' | 'checkPage'> {
  /** Blank until `goto` is called. On a secured cluster, the super user is signed in with a password. */
  readonly page: Page;
  readonly t: TestContext;
  readonly secured: boolean;
  /** Addresses and client properties, for Kafka clients. */
  readonly cluster: ConsoleCluster;
  /** Runs `odradek` against the cluster as the super user, and returns its stdout. */
  readonly cli: ConsoleCluster['cli'];
  /**
   * Calls a route below `api/v1` as the super user, and returns the parsed response.
   * @throws Error unless the status is 2xx
   */
  readonly api: <T = unknown>(method: string, path: string, body?: unknown) => Promise<T>;
  /** Creates a SCRAM user with the given ACLs and signs in as that user. For secured clusters only. */
  readonly openAs: (username: string, grants: readonly Grant[]) => Promise<ConsoleSession>;
  /** Opens a session that is not signed in, by default on the cluster's own console. */
  readonly openAnonymous: (url?: string) => Promise<ConsoleSession>;
}

interface Environment {
  readonly browser: Browser;
  readonly cluster: ConsoleCluster;
  /** Sends the super user's credentials with every request. */
  readonly http: APIRequestContext;
}

/** Registers a test per workflow. The first one that runs starts the cluster and the browser for all. */
export function testWorkflows(kind: 'plain' | 'secured', workflows: readonly Workflow[]): void {
  const cleanups: (() => unknown)[] = [];
  after(async () => {
    for (const cleanup of cleanups) await cleanup();
  });
  const scope: Scope = { after: (cleanup) => void cleanups.push(cleanup) };
  let environment: Promise<Environment> | undefined;
  for (const workflow of workflows.filter(({ only }) => (only ?? kind) === kind)) {
    test(workflow.name, async (t) => {
      const chromium = toolOrSkip(t, 'chromium-headless-shell');
      if (chromium === null) return;
      environment ??= startEnvironment(scope, chromium, kind === 'secured');
      await runWorkflow(t, await environment, workflow);
    });
  }
}

async function startEnvironment(scope: Scope, chromium: string, secured: boolean): Promise<Environment> {
  const browser = await launchBrowser(scope, chromium);
  const cluster = await ConsoleCluster.start(scope, secured);
  const { username, password } = cluster.admin;
  const http = await request.newContext({
    ignoreHTTPSErrors: true,
    timeout: WAIT.timeoutMs * TIMEOUT_FACTOR,
    extraHTTPHeaders: secured ? { Authorization: `Basic ${btoa(`${username}:${password}`)}` } : {},
  });
  scope.after(() => http.dispose());
  return { browser, cluster, http };
}

function runWorkflow(
  t: TestContext,
  { browser, cluster, http }: Environment,
  { run, only }: Workflow,
): Promise<void> {
  const { secured, cli } = cluster;
  return withSessions(browser, secured ? 'secured' : 'plain', async (open) => {
    const session = await open(cluster.url);
    if (secured) await signIn(session, cluster.admin);
    const { page, url, goto } = session;
    // The plain cluster shows the same pages, so only a full run checks their accessibility again.
    const checkPage = secured && only === undefined && !IS_FULL ? session.waitUntilLoaded : session.checkPage;
    await run({
      t,
      page,
      url,
      goto,
      checkPage,
      secured,
      cluster,
      cli,
      api: (method, path, body) => callApi(http, method, `${url}api/v1/${path.replace(/^\//, '')}`, body),
      openAnonymous: (otherUrl = url) => open(otherUrl),
      async openAs(username, grants) {
        assert.ok(secured, 'a plain cluster has no users');
        const user = { username, password: `${username}-password` };
        await cluster.addUser(user, grants);
        const other = await open(url);
        await signIn(other, user);
        return other;
      },
    });
  });
}

/** Waits until the broker that checks the password has learned of the user. */
async function signIn({ page, url }: ConsoleSession, user: User): Promise<void> {
  const credentials = { method: 'password', ...user };
  await eventually(
    `${user.username} is signed in`,
    () => callApi(page.request, 'POST', `${url}api/v1/session`, credentials),
    WAIT,
  );
}

async function callApi<T>(http: APIRequestContext, method: string, url: string, data: unknown): Promise<T> {
  const response = await http.fetch(url, { method, data, headers: { Origin: new URL(url).origin } });
  const text = await response.text();
  if (!response.ok()) throw new Error(`${method} ${url} failed with status ${response.status()}: ${text}`);
  return (response.headers()['content-type']?.startsWith('application/json') ? JSON.parse(text) : text) as T;
}
