import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';

/** Reports the online log directories that are full or not responding. */
export function diskFindings({ directories }: NodeParts, { config, storage }: NodeContext): Finding[] {
  const findings: Finding[] = [];
  for (const { path } of directories.filter(({ offline }) => !offline)) {
    const subject = `Log directory ${path} of broker ${config.nodeId}`;
    if (storage.headrooms.get(path)?.isFull === true)
      findings.push({
        severity: 'error',
        code: 'log_dir_full',
        message: `${subject} is full.`,
        action: 'Delete a topic, shorten retention or enlarge the volume. Writes resume without a restart.',
      });
    const stalledMs = storage.watchdog.stalledMs(path);
    if (stalledMs > 0)
      findings.push({
        severity: 'error',
        code: 'log_dir_stalled',
        message: `${subject} has not responded for ${stalledMs / 1000} s.`,
        action: 'Check the disk. The directory goes offline after odradek.disk.timeout.ms.',
      });
  }
  return findings;
}
