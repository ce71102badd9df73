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
  preferred: ['Elected the preferred leader of', 'The preferred replica leads already:'],
  unclean: ['Elected a leader of', 'There is a leader already:'],
};

/** Implements `odradek topics elect-leaders`. */
export async function electTopicLeaders(texts: readonly string[], flags: ElectLeadersFlags): Promise<void> {
  const { all = false, unclean = false } = flags;
  if (all === texts.length > 0)
    throw new UsageError('name topics, or partitions of them as topic:0,1, or give --all');
  const question = 'Elect leaders that may lack acknowledged records, which are lost then';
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
    if (outcomes.length === 0) session.note('No partition needs an election.');
  });
}
