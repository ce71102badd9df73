/** An immutable node, shared by all names with the same prefix. `value` is null if no name ends here. */
interface TreeNode<V> {
  /** The characters on the edge from the parent. Empty only for the root. */
  readonly label: string;
  readonly value: V | null;
  /** Sorted by the first character of the label, which is unique among siblings. */
  readonly children: readonly TreeNode<V>[];
}

/**
 * An immutable radix tree that finds all stored prefixes of a name in a single descent. A lookup costs O(name
 * length); an update also copies the child arrays along the path.
 */
export class NameTree<V> {
  readonly #root: TreeNode<V>;

  private constructor(root: TreeNode<V>) {
    this.#root = root;
  }

  static empty<V>(): NameTree<V> {
    return new NameTree<V>({ label: '', value: null, children: [] });
  }

  get isEmpty(): boolean {
    return this.#root.value === null && this.#root.children.length === 0;
  }

  get(name: string): V | null {
    let found: V | null = null;
    this.visitPrefixes(name, (value, isExact) => {
      if (isExact) found = value;
    });
    return found;
  }

  /** Calls `visit` for each stored prefix of `name`, shortest first. `isExact` is true for `name` itself. */
  visitPrefixes(name: string, visit: (value: V, isExact: boolean) => void): void {
    let node = this.#root;
    let position = 0;
    for (;;) {
      if (node.value !== null) visit(node.value, position === name.length);
      const child = childFor(node, name, position);
      if (child === null) return;
      position += child.label.length;
      node = child;
    }
  }

  /** Yields all values in unspecified order. */
  *values(): IterableIterator<V> {
    const stack = [this.#root];
    for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
      if (node.value !== null) yield node.value;
      for (const child of node.children) stack.push(child);
    }
  }

  /** Returns a copy in which the value of `name` is replaced by the result of `update`. Null means absent. */
  with(name: string, update: (value: V | null) => V | null): NameTree<V> {
    const path: TreeNode<V>[] = [];
    let node = this.#root;
    let position = 0;
    for (let child = childFor(node, name, position); child !== null; child = childFor(node, name, position)) {
      path.push(node);
      node = child;
      position += child.label.length;
    }
    const rest = name.slice(position);
    // `node` is the deepest node whose name is a prefix of `name`. Update it, then copy the path up to the
    // root.
    let changed = rest === '' ? { ...node, value: update(node.value) } : withBranch(node, rest, update(null));
    for (let parent = path.pop(); parent !== undefined; parent = path.pop()) {
      changed = withChild(parent, changed.label, compress(changed));
    }
    return new NameTree(changed);
  }
}

/** Returns the child whose label matches `name` at `position`, or null. */
function childFor<V>(node: TreeNode<V>, name: string, position: number): TreeNode<V> | null {
  if (position === name.length) return null;
  const child = node.children[lowerBound(node.children, name.charCodeAt(position))];
  return child !== undefined && name.startsWith(child.label, position) ? child : null;
}

/** Returns the index of the first child whose label starts with a character code of at least `code`. */
function lowerBound(children: readonly TreeNode<unknown>[], code: number): number {
  let low = 0;
  let high = children.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((children[middle] as TreeNode<unknown>).label.charCodeAt(0) < code) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Inserts a node for the name suffix `rest` below `node`, splitting a child that shares a prefix with it. No
 * child's complete label may be a prefix of `rest`.
 */
function withBranch<V>(node: TreeNode<V>, rest: string, value: V | null): TreeNode<V> {
  if (value === null) return node;
  const leaf: TreeNode<V> = { label: rest, value, children: [] };
  const sibling = node.children[lowerBound(node.children, rest.charCodeAt(0))];
  if (sibling === undefined || sibling.label.charCodeAt(0) !== rest.charCodeAt(0))
    return withChild(node, rest, leaf);
  // The labels share at least their first character. Split the sibling at the end of the common prefix.
  let commonLength = 1;
  while (
    commonLength < rest.length &&
    sibling.label.charCodeAt(commonLength) === rest.charCodeAt(commonLength)
  )
    commonLength++;
  const suffixNode = { ...sibling, label: sibling.label.slice(commonLength) };
  const fork: TreeNode<V> = { label: rest.slice(0, commonLength), value: null, children: [suffixNode] };
  const subtree =
    commonLength === rest.length
      ? { ...fork, value }
      : withChild(fork, rest.slice(commonLength), { ...leaf, label: rest.slice(commonLength) });
  return withChild(node, rest, subtree);
}

/**
 * Inserts or replaces the child whose label has the same first character as `label`. A null `child` removes
 * it.
 */
function withChild<V>(node: TreeNode<V>, label: string, child: TreeNode<V> | null): TreeNode<V> {
  const code = label.charCodeAt(0);
  const index = lowerBound(node.children, code);
  const exists = node.children[index]?.label.charCodeAt(0) === code;
  const children = [...node.children];
  children.splice(index, exists ? 1 : 0, ...(child === null ? [] : [child]));
  return { ...node, children };
}

/** Maintains the invariant that a non-root node without a value has at least two children. */
function compress<V>(node: TreeNode<V>): TreeNode<V> | null {
  const [first, second] = node.children;
  if (node.value !== null || second !== undefined) return node;
  return first === undefined ? null : { ...first, label: node.label + first.label };
}
