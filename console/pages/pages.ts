import type { PageDefinition } from '../shell/page-definition.ts';
import { ACL_PAGES } from './acls/routes.ts';
import { CLIENT_PAGES } from './clients/routes.ts';
import { GROUP_PAGES } from './groups/routes.ts';
import { MIRROR_PAGES } from './mirrors/routes.ts';
import { OVERVIEW_PAGES } from './overview/routes.ts';
import { QUOTA_PAGES } from './quotas/routes.ts';
import { RECORD_PAGES } from './records/routes.ts';
import { SCHEMA_PAGES } from './schemas/routes.tsx';
import { TOPIC_PAGES } from './topics/routes.ts';
import { TRANSACTION_PAGES } from './transactions/routes.ts';
import { USER_PAGES } from './users/routes.ts';

/** The first page whose path matches is shown. */
// biome-ignore format: one area per line
export const PAGES: readonly PageDefinition[] = [
  ...OVERVIEW_PAGES,
  ...TOPIC_PAGES,
  ...RECORD_PAGES,
  ...GROUP_PAGES,
  ...CLIENT_PAGES,
  ...SCHEMA_PAGES,
  ...TRANSACTION_PAGES,
  ...MIRROR_PAGES,
  ...ACL_PAGES,
  ...USER_PAGES,
  ...QUOTA_PAGES,
];
