import type { PageDefinition } from '../shell/page-definition.ts';
import { GROUP_PAGES } from './groups/routes.ts';
import { OVERVIEW_PAGES } from './overview/routes.ts';
import { TOPIC_PAGES } from './topics/routes.ts';
import { RECORD_PAGES } from './records/routes.ts';
import { SCHEMA_PAGES } from './schemas/routes.tsx';

/** The first page whose path matches is shown. */
// biome-ignore format: one area per line
export const PAGES: readonly PageDefinition[] = [
  ...OVERVIEW_PAGES,
  ...TOPIC_PAGES,
  ...RECORD_PAGES,
  ...GROUP_PAGES,
  ...SCHEMA_PAGES,
];
