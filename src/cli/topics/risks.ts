import { findRisks } from '../../client/admin/safety/change-risks.ts';
import type { Risk, TopicChange } from '../../client/admin/safety/topic-change.ts';
import { type ForceFlags, refuseUnlessForced } from '../command-options.ts';
import type { Session } from '../session.ts';

/**
 * Checks all changes of a command before it applies the first, and prints the risks that do not stop it.
 * @throws BrokerError `UNSAFE_CHANGE`, also in a dry run
 */
export async function checkRisks(
  session: Session,
  changes: readonly TopicChange[],
  flags: ForceFlags,
): Promise<void> {
  if (session.bootstrapsFromControllers) return;
  const risks: Risk[] = [];
  for (const change of changes) risks.push(...(await findRisks(session.admin, change)));
  const reasons = risks.filter(({ isBlocking }) => isBlocking).map(({ message }) => message);
  refuseUnlessForced(reasons, flags);
  for (const { message } of risks) session.note(`Warning: ${message}`);
}
