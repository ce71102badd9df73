import { findRisks } from '../../client/admin/safety/change-risks.ts';
import type { TopicChange } from '../../client/admin/safety/topic-change.ts';
import type { Session } from '../session.ts';

/** Writes only to standard error, so a script's output and exit code are unaffected. */
export async function warnAboutRisks(session: Session, change: TopicChange): Promise<void> {
  if (session.bootstrapsFromControllers) return;
  for (const { message } of await findRisks(session.admin, change)) session.note(`Warning: ${message}`);
}
