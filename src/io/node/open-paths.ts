import { assert } from '../../base/assert.ts';

/** One path component in an `OpenPaths` tree. */
export class PathNode<F> {
  name: string;
  parent: PathNode<F> | null;
  readonly children = new Map<string, PathNode<F>>();
  readonly files = new Set<F>();

  constructor(name: string, parent: PathNode<F> | null) {
    this.name = name;
    this.parent = parent;
  }
}

/**
 * Stores the paths of open files as a tree, so that the cost of renaming a directory depends on its depth and
 * not on the number of open files in it.
 */
export class OpenPaths<F> {
  readonly #root = new PathNode<F>('', null);
  /** Incremented on every rename, so that callers can tell when a cached path may be stale. */
  renames = 0;

  /** Registers an open file and returns the node that tracks its path. */
  add(path: string, file: F): PathNode<F> {
    const node = this.#reach(path);
    node.files.add(file);
    return node;
  }

  /** Unregisters a closed file. */
  remove(node: PathNode<F>, file: F): void {
    assert(node.files.delete(file), 'file is not registered at this path');
    prune(node);
  }

  /** Returns the absolute path of a node. */
  pathOf(node: PathNode<F>): string {
    const names: string[] = [];
    for (let at: PathNode<F> | null = node; at !== null; at = at.parent) names.push(at.name);
    return names.reverse().join('/');
  }

  /** Applies the rename of a file or directory. Returns the open files at `to` that it replaced. */
  rename(from: string, to: string): F[] {
    const node = this.#find(from);
    const replaced = this.detach(to);
    if (node === null) return replaced;
    this.renames++;
    const formerParent = node.parent;
    assert(formerParent !== null, 'cannot rename the root');
    formerParent.children.delete(node.name);
    const slash = to.lastIndexOf('/');
    const parent = this.#reach(to.slice(0, slash));
    node.name = to.slice(slash + 1);
    node.parent = parent;
    parent.children.set(node.name, node);
    prune(formerParent);
    return replaced;
  }

  /**
   * Removes an unlinked path from the tree and returns the open files at or below it. Their nodes still
   * resolve to the old path.
   */
  detach(path: string): F[] {
    const node = this.#find(path);
    if (node === null || node.parent === null) return [];
    node.parent.children.delete(node.name);
    prune(node.parent);
    return [...filesBelow(node)];
  }

  #find(path: string): PathNode<F> | null {
    let node: PathNode<F> | undefined = this.#root;
    for (const name of namesOf(path)) {
      node = node.children.get(name);
      if (node === undefined) return null;
    }
    return node;
  }

  #reach(path: string): PathNode<F> {
    let node = this.#root;
    for (const name of namesOf(path)) {
      let next = node.children.get(name);
      if (next === undefined) node.children.set(name, (next = new PathNode(name, node)));
      node = next;
    }
    return node;
  }
}

/** Removes the node and its ancestors while they are empty. */
function prune<F>(node: PathNode<F>): void {
  let at = node;
  while (at.parent !== null && at.files.size === 0 && at.children.size === 0) {
    if (at.parent.children.get(at.name) === at) at.parent.children.delete(at.name);
    at = at.parent;
  }
}

function* filesBelow<F>(node: PathNode<F>): Generator<F> {
  yield* node.files;
  for (const child of node.children.values()) yield* filesBelow(child);
}

function namesOf(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}
