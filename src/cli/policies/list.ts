import type { ConnectionFlags } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { withSession } from '../session.ts';
import { warnAboutVoters } from './enforcement.ts';
import { fetchPolicyConfigs, selectPolicies } from './stored-policies.ts';

/** Implements `odradek policies list`. */
export async function listPolicies(names: readonly string[], flags: ConnectionFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const policies = selectPolicies(await fetchPolicyConfigs(session), names);
    await warnAboutVoters(session);
    for (const problem of policies.flatMap(({ problems }) => problems)) session.note(`Warning: ${problem}`);
    if (session.json) {
      const rows = policies.map(({ name, settings }) => ({ name, settings: Object.fromEntries(settings) }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const rows = policies.flatMap(({ name, settings }) => [...settings].map((entry) => [name, ...entry]));
    if (rows.length === 0) session.note('No policies found.');
    else for (const line of formatTable(['POLICY', 'SETTING', 'VALUE'], rows)) session.out(line);
  });
}
