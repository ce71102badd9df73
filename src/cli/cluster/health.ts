/** Implements `odradek cluster health`. */
import { BrokerError } from '../../base/broker-error.ts';
import { pluralize } from '../../base/units.ts';
import { findHealthProblems, uncachedSource } from '../../client/admin/cluster-health.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession } from '../session.ts';

export async function checkHealth(flags: ConnectionFlags): Promise<void> {
  await withSession({ ...flags, toleratesUnreachableBrokers: true }, async (session) => {
    const findings = await findHealthProblems(uncachedSource(session.admin));
    const errors = findings.filter(({ severity }) => severity === 'error');
    const errorCount = errors.length;
    if (session.json) session.out(JSON.stringify({ healthy: errorCount === 0, findings }, null, 2));
    else {
      for (const { severity, message, action } of findings) {
        session.out(`${severity}: ${message}`);
        session.out(`  ${action}`);
      }
      if (errorCount === 0) session.out('The cluster is healthy.');
    }
    const verdict = errors.every(({ code }) => code === 'check_failed')
      ? 'could not be checked'
      : 'is unhealthy';
    if (errorCount > 0)
      session.fail(new BrokerError('UNHEALTHY', `the cluster ${verdict}: ${pluralize(errorCount, 'error')}`));
  });
}
