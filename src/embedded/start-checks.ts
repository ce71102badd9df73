/** Rejects setups in which a call would wait forever. An embedded node has no log that could explain why. */
import { BrokerError } from '../base/broker-error.ts';
import { authorizerConfig } from '../config/authorizer-config.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { configError } from '../config/settings.ts';

/**
 * Voters elect a leader before any ACL is loaded, so they must be super users.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function checkNodesAuthorized(nodes: readonly BrokerConfig[]): void {
  const [config, ...others] = nodes;
  const authorizer = config === undefined ? null : authorizerConfig(config);
  if (config === undefined || authorizer === null || others.length === 0) return;
  const isOnlyVoter = others.every(({ listeners }) => listeners.controller.length === 0);
  if (isOnlyVoter && authorizer.allowEveryoneIfNoAcl) return;
  const isAnonymous = config.listeners.controller[0]?.securityProtocol === 'PLAINTEXT';
  if (isAnonymous ? authorizer.superUsers.has('User:ANONYMOUS') : authorizer.superUsers.size > 0) return;
  throw configError([
    `With an authorizer, super.users must include the nodes' own principal${isAnonymous ? ', User:ANONYMOUS' : ''}`,
  ]);
}

/**
 * Bun's fake timers stop every clock of the process, unlike those of Jest and Vitest.
 * @throws BrokerError `FAKE_TIMERS`
 */
export function checkClockRuns(): void {
  if ((Reflect.get(globalThis, 'setTimeout') as { readonly clock?: unknown }).clock === true)
    throw new BrokerError(
      'FAKE_TIMERS',
      "Bun's fake timers stop the broker's clock; call jest.useRealTimers() first",
    );
}
