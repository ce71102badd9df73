import type { Workflow } from '../../../harness/console/workflow.ts';
import { ACL_WORKFLOWS } from './acls.ts';
import { CLIENT_WORKFLOWS } from './clients.ts';
import { FIND_RECORD_WORKFLOWS } from './find-records.ts';
import { GROUP_WORKFLOWS } from './groups.ts';
import { GUIDANCE_WORKFLOWS } from './guidance.ts';
import { MIRROR_WORKFLOWS } from './mirrors.ts';
import { OVERVIEW_WORKFLOWS } from './overview.ts';
import { QUOTA_WORKFLOWS } from './quotas.ts';
import { RECORD_WORKFLOWS } from './records.ts';
import { REPLAY_WORKFLOWS } from './replay.ts';
import { SCHEMA_WORKFLOWS } from './schemas.ts';
import { SHELL_WORKFLOWS } from './shell.ts';
import { SIGN_IN_WORKFLOWS } from './sign-in.ts';
import { STALLED_GROUP_WORKFLOWS } from './stalled-groups.ts';
import { TOPIC_WORKFLOWS } from './topics.ts';
import { TRANSACTION_WORKFLOWS } from './transactions.ts';
import { USER_WORKFLOWS } from './users.ts';

// biome-ignore format: one area per line
export const WORKFLOWS: readonly Workflow[] = [
  ...SIGN_IN_WORKFLOWS,
  ...OVERVIEW_WORKFLOWS,
  ...CLIENT_WORKFLOWS,
  ...TRANSACTION_WORKFLOWS,
  ...ACL_WORKFLOWS,
  ...USER_WORKFLOWS,
  ...QUOTA_WORKFLOWS,
  ...SHELL_WORKFLOWS,
  ...TOPIC_WORKFLOWS,
  ...GROUP_WORKFLOWS,
  ...FIND_RECORD_WORKFLOWS,
  ...STALLED_GROUP_WORKFLOWS,
  ...RECORD_WORKFLOWS,
  ...REPLAY_WORKFLOWS,
  ...SCHEMA_WORKFLOWS,
  ...MIRROR_WORKFLOWS,
  ...GUIDANCE_WORKFLOWS,
];
