/** Drives the console in Chromium, and checks pages for script errors and accessibility violations. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { type Browser, chromium, type Page } from 'playwright-core';
import { TIMEOUT_FACTOR } from '../wait.ts';
import type { Scope } from './console-cluster.ts';

/** These keep Chromium from contacting anything but the console. */
const CHROMIUM_FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
const ACTION_TIMEOUT_MS = 15_000 * TIMEOUT_FACTOR;
const SCREENSHOT_DIRECTORY = process.env['ODRADEK_SCREENSHOTS'] || null;
const AXE_SOURCE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

interface AxeViolation {
  readonly id: string;
  readonly impact: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary: string }[];
}

/** Launches a browser that closes when the scope ends. */
export async function launchBrowser(scope: Scope, executablePath: string): Promise<Browser> {
  const browser = await chromium.launch({ executablePath, args: CHROMIUM_FLAGS, timeout: ACTION_TIMEOUT_MS });
  scope.after(() => browser.close());
  return browser;
}

/** A browser tab with its own cookies and storage. */
export class ConsoleSession {
  readonly page: Page;
  /** The console's base URL, ending with a slash. */
  readonly url: string;
  readonly #screenshotPrefix: string;
  readonly #problems: string[] = [];

  private constructor(page: Page, url: string, screenshotPrefix: string) {
    this.page = page;
    this.url = url;
    this.#screenshotPrefix = screenshotPrefix;
    page.on('pageerror', (error) => this.#problems.push(error.stack ?? error.message));
    page.on('console', (message) => {
      if (/Content.Security.Policy/i.test(message.text())) this.#problems.push(message.text());
    });
  }

  static async open(browser: Browser, url: string, screenshotPrefix: string): Promise<ConsoleSession> {
    const context = await browser.newContext({
      viewport: { width: 1440, height: 900 },
      timezoneId: 'UTC',
      locale: 'en-US',
      // A secured development cluster has its own CA.
      ignoreHTTPSErrors: true,
      permissions: ['clipboard-read', 'clipboard-write'],
    });
    context.setDefaultTimeout(ACTION_TIMEOUT_MS);
    return new ConsoleSession(await context.newPage(), url, screenshotPrefix);
  }

  /** Loads a page by its path below the base URL, such as `topics?q=orders`. */
  readonly goto = async (path: string): Promise<void> => {
    await this.page.goto(this.url + path);
  };

  readonly waitUntilLoaded = async (): Promise<void> => {
    await this.page.locator('h1').waitFor();
    await this.page.locator('.state.loading').first().waitFor({ state: 'hidden' });
  };

  /**
   * Waits until nothing is loading, then fails on any serious or critical axe-core violation in either theme.
   * If `ODRADEK_SCREENSHOTS` names a directory, saves a screenshot of each theme there.
   */
  readonly checkPage = async (name: string): Promise<void> => {
    const { page } = this;
    await this.waitUntilLoaded();
    // Scripts that the debugger evaluates are exempt from the CSP, which stays in force for the application.
    if (!(await page.evaluate('"axe" in window'))) await page.evaluate(AXE_SOURCE);
    const violations: string[] = [];
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme });
      await page.evaluate('new Promise((resolve) => requestAnimationFrame(resolve))');
      await this.screenshot(`${name}-${colorScheme}`);
      // Only the contrast depends on the theme, so the other rules run once.
      const options = {
        preload: false,
        resultTypes: ['violations'],
        ...(colorScheme === 'dark' && { runOnly: ['color-contrast', 'link-in-text-block'] }),
      };
      const found = await page.evaluate<AxeViolation[]>(
        `axe.run(${JSON.stringify(options)}).then((results) => results.violations)`,
      );
      for (const { id, nodes } of found.filter(({ impact }) => ['serious', 'critical'].includes(impact)))
        violations.push(`${colorScheme}, ${id}: ${nodes[0]?.html}\n${nodes[0]?.failureSummary}`);
    }
    assert.deepEqual(violations, [], `accessibility violations on ${name}:\n${violations.join('\n')}`);
  };

  async screenshot(name: string): Promise<void> {
    if (SCREENSHOT_DIRECTORY === null) return;
    const path = join(SCREENSHOT_DIRECTORY, `${this.#screenshotPrefix}-${name}.png`);
    const fullPage = (await this.page.locator('dialog[open]').count()) === 0;
    await this.page.screenshot({ path, fullPage, caret: 'initial' });
  }

  /** Returns the uncaught errors and CSP violations of the session. */
  async close(): Promise<readonly string[]> {
    await this.page.context().close();
    return this.#problems;
  }
}

/**
 * Runs `body`, which may open sessions, and closes them.
 * @throws AssertionError if a session had an uncaught error or a CSP violation
 */
export async function withSessions(
  browser: Browser,
  screenshotPrefix: string,
  body: (open: (url: string) => Promise<ConsoleSession>) => Promise<void>,
): Promise<void> {
  const sessions: ConsoleSession[] = [];
  try {
    await body(async (url) => {
      const session = await ConsoleSession.open(browser, url, screenshotPrefix);
      sessions.push(session);
      return session;
    });
  } catch (error) {
    await Promise.allSettled(sessions.map((session, index) => session.screenshot(`failure-${index}`)));
    throw error;
  } finally {
    // A script error explains a failure better than the timeout that it causes, so it takes precedence.
    const problems = (await Promise.all(sessions.map((session) => session.close()))).flat();
    assert.deepEqual(problems, [], `errors in the browser:\n${problems.join('\n')}`);
  }
}
