import { electLeaders, type ElectionType } from '../../client/admin/elections.ts';
import { type ConfirmationFlags, type ConnectionFlags, UsageError } from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { formatPartitions } from '../../client/format-partitions.ts';
import { confirm, withSession } from '../session.ts';

export interface ElectLeadersFlags extends ConnectionFlags, ConfirmationFlags {
  readonly all?: boolean;
  readonly unclean?: boolean;
}

/** Message prefixes for partitions that got a new leader and for those that needed no election. */
const RESULT_MESSAGES: Readonly<Record<ElectionType, readonly [elected: string, unchanged: string]>> = {
  preferred: ['Elected the preferred leader for', 'The preferred replica is already the leader for'],
  unclean: ['Elected a leader for', 'A leader is already available for'],
};

/** Implements `odradek topics elect-leaders`. */
export async function electTopicLeaders(args: readonly string[], flags: ElectLeadersFlags): Promise<void> {
  const { all = false, unclean = false } = flags;
  // Exactly one of `--all` and the topic arguments is required.
  if (all === args.length > 0)
    throw new UsageError('specify either topics (use topic:0,1 to select partitions) or --all');
  const question = 'Run an unclean leader election, which may lose acknowledged records';
  if (unclean && !(await confirm(flags, question))) return;
  await withSession(flags, async (session) => {
    const type = unclean ? 'unclean' : 'preferred';
    const partitions = all ? null : await resolveTopicArguments(session, args);
    const results = await electLeaders(session.admin, type, partitions);
    for (const { error } of results) if (error !== null) session.fail(error);
    if (session.json) {
      const rows = results.map(({ topic, partition, isElected, error }) => ({
        topic,
        partition,
        elected: isElected,
        error: error?.message ?? null,
      }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const [electedMessage, unchangedMessage] = RESULT_MESSAGES[type];
    const elected = results.filter(({ isElected }) => isElected);
    const unchanged = results.filter(({ isElected, error }) => !isElected && error === null);
    if (elected.length > 0) session.out(`${electedMessage} ${formatPartitions(elected)}.`);
    if (unchanged.length > 0) session.out(`${unchangedMessage} ${formatPartitions(unchanged)}.`);
    if (results.length === 0) session.note('No partitions need an election.');
  });
}
