import type { ComponentType } from 'preact';
import type { IconName } from '../ui/icon.tsx';

export interface PageProps {
  /** The decoded values of the path's `:name` segments. */
  readonly params: Readonly<Record<string, string>>;
}

export interface PageDefinition {
  /** Relative to the base URL, such as `topics/:topic`. */
  readonly path: string;
  /** Remounted when the path changes, but not when only the query string does. */
  readonly component: ComponentType<PageProps>;
  /** Adds a sidebar entry, which is highlighted on every page with the same first path segment. */
  readonly nav?: { readonly label: string; readonly icon: IconName };
}
