import { ErrorCode } from '../../base/errors.ts';
import { canPrompt } from '../../io/process/terminal.ts';
import type { ConfirmationFlags, ConnectionFlags, ForceFlags } from '../command-options.ts';
import { confirm, withSession } from '../session.ts';
import { withTopicSuggestion } from '../output/suggestion.ts';
import { type RegexFlags, selectTopicsToChange } from './matching.ts';
import { checkRisks } from './risks.ts';

export interface DeleteTopicsFlags extends ConnectionFlags, ForceFlags, ConfirmationFlags, RegexFlags {
  readonly ifExists?: boolean;
}

/** Implements `odradek topics delete`. */
export async function deleteTopics(names: readonly string[], flags: DeleteTopicsFlags): Promise<void> {
  const confirmDeletion = async (topics: readonly string[]) =>
    await confirm(
      flags,
      topics.length === 1
        ? `Delete topic ${topics[0]} and all its records`
        : `Delete topics ${topics.join(', ')} and all their records`,
    );
  // Without a terminal, a missing --yes is reported before connecting.
  if (flags.regex !== true && !canPrompt()) await confirmDeletion(names);
  await withSession(flags, async (session) => {
    const topics = await selectTopicsToChange(session, names, flags);
    await checkRisks(session, [{ kind: 'delete-topics', topics }], flags);
    if (!(await confirmDeletion(topics))) return;
    const outcomes = await session.admin.deleteTopics(topics);
    const results = [];
    for (const { name, error } of outcomes) {
      const missing = error?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && flags.ifExists === true;
      if (error !== null && !missing) session.fail(await withTopicSuggestion(session, error, name));
      results.push({ name, deleted: error === null, missing, error });
    }
    if (session.json) {
      const rows = results.map((result) => ({ ...result, error: result.error?.message ?? null }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    for (const { name, deleted, missing } of results) {
      if (deleted) session.out(`Deleted topic ${name}.`);
      else if (missing) session.out(`Topic ${name} does not exist.`);
    }
  });
}
