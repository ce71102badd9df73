import { describeUnawareVoter, parsePolicies } from '../../config/policy/topic-policies.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';
import type { QuorumMember } from '../quorum-member.ts';
import { hasMarker, BALANCER_MARKER } from '../../metadata/features/supported-features.ts';

/** Reports voters that would not enforce topic policies, and invalid policies that they have stored. */
export function policyFindings({ quorumMember }: NodeParts, context: NodeContext): Finding[] {
  const policies = parsePolicies(context.metadataCache.image.configs.of(ConfigResourceType.BROKER, ''));
  if (policies.length === 0 || quorumMember === null) return [];
  const findings = unawareVoters(context, quorumMember).map(
    (id): Finding => ({
      severity: 'warning',
      code: 'policies_not_enforced',
      ...describeUnawareVoter(id),
    }),
  );
  const [problem] = policies.flatMap(({ problems }) => problems);
  if (problem !== undefined)
    findings.push({
      severity: 'warning',
      code: 'policy_invalid',
      message: `${problem}.`,
      action: 'Correct it with "odradek policies". Until then, only its valid settings are enforced.',
    });
  return findings;
}

function unawareVoters({ config, metadataCache }: NodeContext, { voterIds, quorum }: QuorumMember): number[] {
  const { controllers } = metadataCache.image.cluster;
  // A broker that finds a static quorum through bootstrap servers does not learn its voters.
  const ids = new Set(voterIds.length > 0 ? voterIds : [quorum.leaderId, ...controllers.keys()]);
  // Every controller that has a balancer also enforces policies.
  return [...ids].filter(
    (id) => id >= 0 && id !== config.machineId && !hasMarker(controllers.get(id), BALANCER_MARKER),
  );
}
