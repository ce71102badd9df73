import { assert } from '../../../base/assert.ts';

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
  version = 0;

  /** Registers an open file and returns the node that tracks its path. */
  add(path: string, file: F): PathNode<F> {
    const node = this.#findOrCreate(path);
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
    for (let current: PathNode<F> | null = node; current !== null; current = current.parent)
      names.push(current.name);
    return names.reverse().join('/');
  }

  /** Applies the rename of a file or directory. Returns the open files at `to` that it replaced. */
  rename(from: string, to: string): F[] {
    const node = this.#find(from);
    const replaced = this.detach(to);
    if (node === null) return replaced;
    this.version++;
    const oldParent = node.parent;
    assert(oldParent !== null, 'cannot rename the root');
    oldParent.children.delete(node.name);
    const slash = to.lastIndexOf('/');
    const parent = this.#findOrCreate(to.slice(0, slash));
    node.name = to.slice(slash + 1);
    node.parent = parent;
    parent.children.set(node.name, node);
    prune(oldParent);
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
    for (const name of splitPath(path)) {
      node = node.children.get(name);
      if (node === undefined) return null;
    }
    return node;
  }

  #findOrCreate(path: string): PathNode<F> {
    let node = this.#root;
    for (const name of splitPath(path)) {
      let next = node.children.get(name);
      if (next === undefined) node.children.set(name, (next = new PathNode(name, node)));
      node = next;
    }
    return node;
  }
}

/** Removes the node and its ancestors while they are empty. */
function prune<F>(node: PathNode<F>): void {
  let current = node;
  while (current.parent !== null && current.files.size === 0 && current.children.size === 0) {
    // A detached node may have been replaced by a new node with the same name.
    if (current.parent.children.get(current.name) === current) current.parent.children.delete(current.name);
    current = current.parent;
  }
}

function* filesBelow<F>(node: PathNode<F>): Generator<F> {
  yield* node.files;
  for (const child of node.children.values()) yield* filesBelow(child);
}

function splitPath(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}
