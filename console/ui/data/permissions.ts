/** What the user's ACLs allow. This only guides the user: the cluster still authorizes every request. */
import { useEffect, useState } from 'preact/hooks';
import type { Permission, PermissionCheck } from '../../../src/gateway/api/acls/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { sessionStore } from '../../shell/session.ts';
import { Store, useStore } from '../../shell/store.ts';
import { api } from './api.ts';

/** Every listed permission is needed. */
export type Requirement = Permission | readonly Permission[] | undefined;

type Operation = Permission['operation'];

/** For changes to the entire schema registry. */
export const REGISTRY_ADMIN: Requirement = [onSubject('DESCRIBE', ''), onSubject('ALTER_CONFIGS', '')];

/** Controls that appear within this time share one request. */
const CACHE_MS = 5_000;

const checks = new Map<string, Promise<PermissionCheck | null>>();
const generation = new Store(0);
sessionStore.subscribe(refreshPermissions);
// Access may have been granted while the user was in another window.
addEventListener('focus', refreshPermissions);

export function onTopic(operation: Operation, resourceName: string): Permission {
  return { operation, resourceType: 'TOPIC', resourceName };
}

export function onGroup(operation: Operation, resourceName: string): Permission {
  return { operation, resourceType: 'GROUP', resourceName };
}

export function onSubject(operation: Operation, resourceName: string): Permission {
  return { operation, resourceType: 'SUBJECT', resourceName };
}

export function onTransactionalId(operation: 'WRITE', resourceName: string): Permission {
  return { operation, resourceType: 'TRANSACTIONAL_ID', resourceName };
}

export function onCluster(operation: Operation): Permission {
  return { operation, resourceType: 'CLUSTER' };
}

/** Checks the permissions of all rendered controls again. */
export function refreshPermissions(): void {
  checks.clear();
  generation.set(generation.value + 1);
}

/** Returns a sentence that names the missing permissions, or null unless one is known to be missing. */
export function useDenial(requirement: Requirement): string | null {
  const paths = [...new Set([requirement ?? []].flat().map((each) => withQuery('permissions', each)))];
  const key = paths.join(' ');
  const [result, setResult] = useState<{ key: string; missing: readonly string[] }>();
  useEffect(() => {
    if (paths.length === 0) return undefined;
    let isCurrent = true;
    const load = async (): Promise<void> => {
      const all = await Promise.all(paths.map(check));
      const missing = all.flatMap((each) => (each?.isAllowed === false ? [each.description] : []));
      if (isCurrent) setResult({ key, missing });
    };
    void load();
    return () => void (isCurrent = false);
  }, [key, useStore(generation)]);
  if (result?.key !== key || result.missing.length === 0) return null;
  return `You need ${new Intl.ListFormat('en-US').format(result.missing)}.`;
}

function check(path: string): Promise<PermissionCheck | null> {
  const cached = checks.get(path);
  if (cached !== undefined) return cached;
  // After a failure the action stays enabled, and reports its own error.
  const pending = api.get<PermissionCheck>(path).catch(() => null);
  checks.set(path, pending);
  setTimeout(() => checks.delete(path), CACHE_MS);
  return pending;
}
