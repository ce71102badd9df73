import { assert } from '../../../base/assert.ts';
import { intern } from '../../../base/intern.ts';

const NO_FILES: readonly never[] = [];

/** One path component in an `OpenPaths` tree. */
export class PathNode<F> {
  name: string;
  parent: PathNode<F> | null;
  /** The open files with exactly this path. There is rarely more than one, and one needs no array. */
  #files: F | readonly F[] = NO_FILES;
  /** Most partition directories have a single open file, so a map is allocated only for a second child. */
  #children: PathNode<F> | Map<string, PathNode<F>> | null = null;

  constructor(name: string, parent: PathNode<F> | null) {
    this.name = intern(name);
    this.parent = parent;
  }

  get files(): readonly F[] {
    return Array.isArray(this.#files) ? (this.#files as readonly F[]) : [this.#files as F];
  }

  set files(files: readonly F[]) {
    this.#files = files.length === 1 ? (files[0] as F) : files;
  }

  get isEmpty(): boolean {
    return this.files.length === 0 && this.#children === null;
  }

  children(): Iterable<PathNode<F>> {
    if (this.#children instanceof Map) return this.#children.values();
    return this.#children === null ? [] : [this.#children];
  }

  child(name: string): PathNode<F> | undefined {
    if (this.#children instanceof Map) return this.#children.get(name);
    return this.#children?.name === name ? this.#children : undefined;
  }

  /** No other child may have the same name. */
  addChild(child: PathNode<F>): void {
    const children = this.#children;
    if (children === null) this.#children = child;
    else if (children instanceof Map) children.set(child.name, child);
    else this.#children = new Map([children, child].map((node) => [node.name, node]));
  }

  /** Does nothing if `child` was detached earlier, even if a new node has taken its name. */
  removeChild(child: PathNode<F>): void {
    if (this.child(child.name) !== child) return;
    const children = this.#children;
    if (children instanceof Map) {
      children.delete(child.name);
      if (children.size === 1) this.#children = children.values().next().value as PathNode<F>;
    } else this.#children = null;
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
    node.files = node.files.concat([file]);
    return node;
  }

  /** Unregisters a closed file. */
  remove(node: PathNode<F>, file: F): void {
    const index = node.files.indexOf(file);
    assert(index >= 0, 'file is not registered at this path');
    node.files = node.files.toSpliced(index, 1);
    prune(node);
  }

  files(): Iterable<F> {
    return filesBelow(this.#root);
  }

  /** Returns the absolute path of a node. */
  pathOf(node: PathNode<F>): string {
    const names: string[] = [];
    for (let current = node; current.parent !== null; current = current.parent) names.push(current.name);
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
    oldParent.removeChild(node);
    const parent = this.#findOrCreate(to.slice(0, to.lastIndexOf('/')));
    node.name = intern(splitPath(to).at(-1) ?? '');
    node.parent = parent;
    parent.addChild(node);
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
    node.parent.removeChild(node);
    prune(node.parent);
    return [...filesBelow(node)];
  }

  #find(path: string): PathNode<F> | null {
    let node: PathNode<F> | undefined = this.#root;
    for (const name of splitPath(path)) {
      node = node.child(name);
      if (node === undefined) return null;
    }
    return node;
  }

  #findOrCreate(path: string): PathNode<F> {
    let node = this.#root;
    for (const name of splitPath(path)) {
      let next = node.child(name);
      if (next === undefined) node.addChild((next = new PathNode(name, node)));
      node = next;
    }
    return node;
  }
}

/** Removes the node and its ancestors while they are empty. */
function prune<F>(node: PathNode<F>): void {
  let current = node;
  while (current.parent !== null && current.isEmpty) {
    current.parent.removeChild(current);
    current = current.parent;
  }
}

function* filesBelow<F>(node: PathNode<F>): Generator<F> {
  yield* node.files;
  for (const child of node.children()) yield* filesBelow(child);
}

/**
 * The first name includes the leading slashes: none with a drive letter, and two for a UNC path.
 */
function splitPath(path: string): string[] {
  return path.match(/^\/*[^/]+|[^/]+/g) ?? [];
}
