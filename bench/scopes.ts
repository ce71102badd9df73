/** Acquires a resource, such as a server, runs `use`, and releases the resource. */
export type Scope<Resource> = <T>(use: (resource: Resource) => Promise<T>) => Promise<T>;

/** Runs `use` with the resources of all scopes, which are acquired in order. */
export function withAll<Resource, T>(
  [first, ...rest]: readonly Scope<Resource>[],
  use: (resources: readonly Resource[]) => Promise<T>,
): Promise<T> {
  if (first === undefined) return use([]);
  return first((resource) => withAll(rest, (others) => use([resource, ...others])));
}
