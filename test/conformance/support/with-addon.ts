import test from 'node:test';
import type { AddonBinding } from '../../../src/io/node/addon/binding.ts';
import { loadAddon } from '../../../src/io/node/addon/loader.ts';

/**
 * Defines tests that need the addon. If the addon is unavailable, defines a single skipped test that gives
 * the reason.
 */
export function withAddon(suiteName: string, define: (binding: AddonBinding) => void): void {
  const { binding, reason } = loadAddon();
  if (binding !== null) define(binding);
  else test(`addon ${suiteName}`, { skip: `no addon: ${reason}` }, () => {});
}
