/**
 * Rejects Kafka features that this version lacks when ignoring them would endanger data or access control.
 * Settings that merely have no effect are listed in `ignored-configs.ts`.
 */
import { assignorProblems } from './assignors.ts';
import { authorizerProblem } from '../authorizer-config.ts';
import type { BrokerConfigName } from '../tables/broker.ts';
import type { ConfigReader } from '../config-reader.ts';
import type { NodeListeners } from '../listener-config.ts';
import type { QuorumVoter } from '../quorum-voters.ts';
import { quorumProblems } from './quorum-rules.ts';
import { selectorProblem } from '../replica-selector.ts';

/**
 * Returns the unsupported settings, and the inconsistent quorum settings, as pairs of config name and
 * problem.
 */
export function findUnsupported(
  config: ConfigReader,
  listeners: NodeListeners,
  voters: readonly QuorumVoter[],
): (readonly [BrokerConfigName, string])[] {
  const problems: (readonly [BrokerConfigName, string])[] = [];
  const authorizer = authorizerProblem(config);
  if (authorizer !== null) problems.push(['authorizer.class.name', authorizer]);
  problems.push(...assignorProblems(config));
  const selector = selectorProblem(config);
  if (selector !== null) problems.push(['replica.selector.class', selector]);
  problems.push(...quorumProblems(config, listeners, voters));
  return problems;
}
