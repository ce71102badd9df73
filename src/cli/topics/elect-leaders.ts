import { electLeaders, type ElectionType } from '../../client/elections.ts';
import { type ConfirmationFlags, type ConnectionFlags, UsageError } from '../command-options.ts';
import { partitionsOf, placesText } from '../groups/topic-argument.ts';
import { confirmed, inSession } from '../session.ts';

export interface ElectLeadersFlags extends ConnectionFlags, ConfirmationFlags {
  readonly all?: boolean;
  readonly unclean?: boolean;
}

/** Message prefixes for partitions that got a new leader and for those that needed no election. */
const WORDS: Readonly<Record<ElectionType, readonly [elected: string, kept: string]>> = {
  preferred: ['Elected the preferred leader for', 'The preferred replica is already the leader for'],
  unclean: ['Elected a leader for', 'A leader is already available for'],
};

/** Implements `odradek topics elect-leaders`. */
export async function electTopicLeaders(texts: readonly string[], flags: ElectLeadersFlags): Promise<void> {
  const { all = false, unclean = false } = flags;
  if (all === texts.length > 0)
    throw new UsageError('specify either topics (use topic:0,1 to select partitions) or --all');
  const question = 'Run an unclean leader election, which may lose acknowledged records';
  if (unclean && !(await confirmed(flags, question))) return;
  await inSession(flags, async (session) => {
    const type = unclean ? 'unclean' : 'preferred';
    const wanted = all ? null : await partitionsOf(session, texts);
    const outcomes = await electLeaders(session.admin, type, wanted);
    for (const { error } of outcomes) if (error !== null) session.fail(error);
    if (session.json) {
      const rows = outcomes.map(({ topic, partition, isElected, error }) => ({
        topic,
        partition,
        elected: isElected,
        error: error?.message ?? null,
      }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const [ofElected, ofKept] = WORDS[type];
    const elected = outcomes.filter(({ isElected }) => isElected);
    const kept = outcomes.filter(({ isElected, error }) => !isElected && error === null);
    if (elected.length > 0) session.out(`${ofElected} ${placesText(elected)}.`);
    if (kept.length > 0) session.out(`${ofKept} ${placesText(kept)}.`);
    if (outcomes.length === 0) session.note('No partitions need an election.');
  });
}
