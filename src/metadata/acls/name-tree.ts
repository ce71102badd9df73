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
    this.visitBeginnings(name, (value, isWhole) => {
      if (isWhole) found = value;
    });
    return found;
  }

  /** Calls `visit` for each stored prefix of `name`, shortest first. `isExact` is true for `name` itself. */
  visitBeginnings(name: string, visit: (value: V, isWhole: boolean) => void): void {
    let node = this.#root;
    let at = 0;
    for (;;) {
      if (node.value !== null) visit(node.value, at === name.length);
      const child = childFor(node, name, at);
      if (child === null) return;
      at += child.label.length;
      node = child;
    }
  }

  /** Yields all values in unspecified order. */
  *values(): IterableIterator<V> {
    const open = [this.#root];
    for (let node = open.pop(); node !== undefined; node = open.pop()) {
      if (node.value !== null) yield node.value;
      for (const child of node.children) open.push(child);
    }
  }

  /** Returns a copy in which the value of `name` is replaced by the result of `update`. Null means absent. */
  with(name: string, update: (value: V | null) => V | null): NameTree<V> {
    const way: TreeNode<V>[] = [];
    let node = this.#root;
    let at = 0;
    for (let child = childFor(node, name, at); child !== null; child = childFor(node, name, at)) {
      way.push(node);
      node = child;
      at += child.label.length;
    }
    const rest = name.slice(at);
    let changed = rest === '' ? { ...node, value: update(node.value) } : withBranch(node, rest, update(null));
    for (let parent = way.pop(); parent !== undefined; parent = way.pop()) {
      changed = withChild(parent, changed.label, shortened(changed));
    }
    return new NameTree(changed);
  }
}

/** Returns the child whose label matches `name` at `position`, or null. */
function childFor<V>(node: TreeNode<V>, name: string, at: number): TreeNode<V> | null {
  if (at === name.length) return null;
  const child = node.children[placeOf(node.children, name.charCodeAt(at))];
  return child !== undefined && name.startsWith(child.label, at) ? child : null;
}

/** Returns the index of the first child whose label starts with a character code of at least `code`. */
function placeOf(children: readonly TreeNode<unknown>[], code: number): number {
  let low = 0;
  let high = children.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((children[middle] as TreeNode<unknown>).label.charCodeAt(0) < code) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Inserts `rest` below `node`, splitting a child if it shares a prefix. No child's full label may match. */
function withBranch<V>(node: TreeNode<V>, rest: string, value: V | null): TreeNode<V> {
  if (value === null) return node;
  const leaf: TreeNode<V> = { label: rest, value, children: [] };
  const rival = node.children[placeOf(node.children, rest.charCodeAt(0))];
  if (rival === undefined || rival.label.charCodeAt(0) !== rest.charCodeAt(0))
    return withChild(node, rest, leaf);
  let shared = 1;
  while (shared < rest.length && rival.label.charCodeAt(shared) === rest.charCodeAt(shared)) shared++;
  const lower = { ...rival, label: rival.label.slice(shared) };
  const fork: TreeNode<V> = { label: rest.slice(0, shared), value: null, children: [lower] };
  const whole =
    shared === rest.length
      ? { ...fork, value }
      : withChild(fork, rest.slice(shared), { ...leaf, label: rest.slice(shared) });
  return withChild(node, rest, whole);
}

/**
 * Inserts or replaces the child whose label has the same first character as `label`. A null `child` removes
 * it.
 */
function withChild<V>(node: TreeNode<V>, label: string, child: TreeNode<V> | null): TreeNode<V> {
  const code = label.charCodeAt(0);
  const place = placeOf(node.children, code);
  const isThere = node.children[place]?.label.charCodeAt(0) === code;
  const children = [...node.children];
  children.splice(place, isThere ? 1 : 0, ...(child === null ? [] : [child]));
  return { ...node, children };
}

/** Maintains the invariant that a non-root node without a value has at least two children. */
function shortened<V>(node: TreeNode<V>): TreeNode<V> | null {
  const [only, second] = node.children;
  if (node.value !== null || second !== undefined) return node;
  return only === undefined ? null : { ...only, label: node.label + only.label };
}
