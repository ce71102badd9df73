import type { PageDefinition } from '../shell/page-definition.ts';
import { OVERVIEW_PAGES } from './overview/routes.ts';

/** The first page whose path matches is shown. */
// biome-ignore format: one area per line
export const PAGES: readonly PageDefinition[] = [
  ...OVERVIEW_PAGES,
];
