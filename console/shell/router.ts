/** History routing below `document.baseURI`. Paths are relative to it, such as `topics/orders`. */
import { Store, useStore } from './store.ts';

export interface PageLocation {
  /** Percent-encoded, without a leading slash. */
  readonly path: string;
  readonly query: URLSearchParams;
}

export interface NavigateOptions {
  /** Replaces the current history entry instead of adding one. */
  readonly replace?: boolean;
}

const current = new Store<PageLocation>(readLocation());

/** Makes every plain `<a href="topics">` navigate without a page load. */
export function startRouter(): void {
  addEventListener('popstate', () => current.set(readLocation()));
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    const hasModifier = event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
    if (link === null || event.defaultPrevented || event.button !== 0 || hasModifier) return;
    if (link.target !== '' || link.hasAttribute('download') || !isPageUrl(link.href)) return;
    event.preventDefault();
    navigate(link.href);
  });
}

export function navigate(to: string, options: NavigateOptions = {}): void {
  const url = new URL(to, document.baseURI);
  if (options.replace || url.href === location.href) history.replaceState(null, '', url);
  else history.pushState(null, '', url);
  current.set(readLocation());
}

export function useLocation(): PageLocation {
  return useStore(current);
}

/** Changes query parameters of the current page, by default without a new history entry. Null removes one. */
export function setQueryParams(
  changes: Readonly<Record<string, string | null>>,
  options: NavigateOptions = { replace: true },
): void {
  const url = new URL(location.href);
  for (const [name, value] of Object.entries(changes)) {
    if (value === null) url.searchParams.delete(name);
    else url.searchParams.set(name, value);
  }
  navigate(url.href, options);
}

/** Like `useState`, but stored in a query parameter. The default value is left out of the URL. */
export function useQueryParam(name: string, defaultValue = ''): [string, (value: string) => void] {
  const value = useLocation().query.get(name) ?? defaultValue;
  return [value, (next) => setQueryParams({ [name]: next === defaultValue ? null : next })];
}

/** A query parameter with a fixed set of values. The first is the default. */
export function useQueryChoice<const T extends string>(
  name: string,
  choices: readonly [T, ...T[]],
): [T, (value: T) => void] {
  const [value, setValue] = useQueryParam(name, choices[0]);
  return [choices.find((choice) => choice === value) ?? choices[0], setValue];
}

/** A boolean query parameter that is false by default. */
export function useQueryFlag(name: string): [boolean, (value: boolean) => void] {
  const [value, setValue] = useQueryParam(name, 'false');
  return [value === 'true', (next) => setValue(String(next))];
}

function readLocation(): PageLocation {
  const basePath = new URL(document.baseURI).pathname;
  return { path: location.pathname.slice(basePath.length), query: new URLSearchParams(location.search) };
}

function isPageUrl(url: string): boolean {
  return url.startsWith(document.baseURI) && !url.startsWith(`${document.baseURI}api/`);
}
