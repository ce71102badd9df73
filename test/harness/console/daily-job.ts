/** Counts the actions that an everyday task takes in the console, starting at the overview. */
import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';

export const MAX_ACTIONS = 6;

/** Each method is one action. */
export interface Actions {
  click(target: Locator): Promise<void>;
  /** Selects an option by its visible label. */
  select(target: Locator, label: string): Promise<void>;
  /** Replaces the text of one field, and optionally presses Enter. */
  type(target: Locator, text: string, options?: { readonly enter?: boolean }): Promise<void>;
}

interface Tab {
  readonly page: Page;
  readonly goto: (path: string) => Promise<void>;
}

/** The counter lives in the document, so it does not survive loading another URL. */
const COUNT_INPUT = `window.inputEvents = 0;
  for (const type of ['pointerdown', 'keydown', 'input']) addEventListener(type, () => inputEvents++, true);`;

/**
 * Opens the overview and runs `job`, which may read the page freely but must act only through `user`.
 * @returns the number of actions
 * @throws AssertionError if the job exceeds `MAX_ACTIONS`, loads a URL or sends input that is not counted
 */
export async function dailyJob({ page, goto }: Tab, job: (user: Actions) => Promise<void>): Promise<number> {
  await goto('');
  await page.evaluate(COUNT_INPUT);
  const actions: string[] = [];
  const assertNoShortcut = async (): Promise<void> => {
    const inputEvents = await page.evaluate<number | undefined>('window.inputEvents');
    assert.notEqual(inputEvents, undefined, 'a daily job must not load a URL');
    assert.equal(inputEvents, 0, 'a daily job must send all input through its action counter');
  };
  const act = async (description: string, perform: () => Promise<unknown>): Promise<void> => {
    actions.push(description);
    assert.ok(actions.length <= MAX_ACTIONS, `more than ${MAX_ACTIONS} actions:\n${actions.join('\n')}`);
    await assertNoShortcut();
    await perform();
    await page.evaluate('window.inputEvents &&= 0');
  };
  await job({
    click: (target) => act(`click ${target.toString()}`, () => target.click()),
    select: (target, label) => act(`select ${label}`, () => target.selectOption({ label })),
    type: (target, text, { enter = false } = {}) =>
      act(`type ${text}`, async () => {
        await target.fill(text);
        if (enter) await target.press('Enter');
      }),
  });
  await assertNoShortcut();
  return actions.length;
}
