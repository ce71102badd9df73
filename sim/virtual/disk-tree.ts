import { assert } from '../../src/base/assert.ts';
import type { Random } from '../../src/base/random.ts';
import { DiskError } from '../../src/io/disk.ts';
import { FileContent } from './disk-content.ts';

/** A file's inode. Its contents stay accessible to open handles after it is unlinked. */
export interface FileNode {
  readonly kind: 'file';
  readonly inode: number;
  readonly content: FileContent;
  modifiedMs: number;
  /** Null once the file is unlinked. */
  parent: DirectoryNode | null;
  name: string;
}

export interface DirectoryNode {
  readonly kind: 'directory';
  readonly inode: number;
  readonly entries: Map<string, TreeNode>;
  modifiedMs: number;
  parent: DirectoryNode | null;
  name: string;
}

export type TreeNode = FileNode | DirectoryNode;

/** A directory entry change that has not been flushed yet. */
interface EntryChange {
  readonly sequence: number;
  readonly directories: readonly DirectoryNode[];
  readonly undo: () => void;
}

/**
 * The namespace of a virtual disk. Creates, renames and unlinks become durable only when their directory is
 * flushed. A power loss undoes a random suffix of each directory's changes. A rename between directories is
 * atomic.
 */
export class DirectoryTree {
  readonly root: DirectoryNode = createDirectoryNode(1, null, '');
  #nextInode = 2;
  #nextSequence = 1;
  #changes: EntryChange[] = [];

  /** Returns the node at an absolute path, or null if it does not exist. */
  find(path: string): TreeNode | null {
    assert(path.startsWith('/'), `a path must be absolute: ${path}`);
    let node: TreeNode = this.root;
    for (const name of splitPath(path)) {
      if (node.kind !== 'directory') return null;
      const next = node.entries.get(name);
      if (next === undefined) return null;
      node = next;
    }
    return node;
  }

  /**
   * Returns the parent directory and base name of `path`.
   * @throws DiskError
   */
  resolveParent(path: string, operation: string): { directory: DirectoryNode; name: string } {
    const names = splitPath(path);
    const name = names.pop();
    assert(name !== undefined, 'the root has no parent directory');
    const directory = this.find(`/${names.join('/')}`);
    if (directory === null) throw new DiskError('ENOENT', path, operation);
    if (directory.kind !== 'directory') throw new DiskError('ENOTDIR', path, operation);
    return { directory, name };
  }

  createFile(path: string, nowMs: number): FileNode {
    const { directory, name } = this.resolveParent(path, 'create');
    if (directory.entries.has(name)) throw new DiskError('EEXIST', path, 'create');
    const content = new FileContent();
    const file: FileNode = {
      kind: 'file',
      inode: this.#nextInode++,
      content,
      modifiedMs: nowMs,
      parent: null,
      name,
    };
    this.#link(directory, name, file);
    return file;
  }

  /** Creates a directory and any missing parents. Does nothing if the directory exists. */
  createDirectories(path: string, nowMs: number): void {
    let current = this.root;
    for (const name of splitPath(path)) {
      let next = current.entries.get(name);
      if (next === undefined) {
        next = createDirectoryNode(this.#nextInode++, null, name);
        next.modifiedMs = nowMs;
        this.#link(current, name, next);
      }
      if (next.kind !== 'directory') throw new DiskError('ENOTDIR', path, 'create directory');
      current = next;
    }
  }

  /** Unlinks a file, or a directory recursively. Open handles stay usable. */
  remove(node: TreeNode): void {
    if (node.kind === 'directory') {
      for (const child of node.entries.values()) this.remove(child);
    }
    const { parent, name } = node;
    assert(parent !== null, 'cannot remove the root or an unlinked node');
    detach(node);
    this.#record([parent], () => attach(node, parent, name));
  }

  /**
   * Moves a node. A file replaces an existing file at the target.
   * @throws DiskError if the target's parent is not a directory, or if the target exists and either node is a
   * directory
   */
  rename(node: TreeNode, to: string): void {
    const { directory, name } = this.resolveParent(to, 'rename to');
    const replaced = directory.entries.get(name) ?? null;
    if (replaced === node) return;
    if (replaced !== null && (replaced.kind === 'directory' || node.kind === 'directory')) {
      throw new DiskError('EEXIST', to, 'rename to');
    }
    const { parent, name: oldName } = node;
    assert(parent !== null, 'cannot rename an unlinked node');
    detach(node);
    if (replaced !== null) detach(replaced);
    attach(node, directory, name);
    this.#record(parent === directory ? [parent] : [parent, directory], () => {
      detach(node);
      attach(node, parent, oldName);
      if (replaced !== null) attach(replaced, directory, name);
    });
  }

  /** Called when a directory flush starts. Pass the returned mark to `completeFlush`. */
  flushMark(): number {
    return this.#nextSequence;
  }

  /**
   * Marks the changes to `directory` made before `mark` as durable. A cross-directory rename also makes the
   * earlier changes to its other directory durable.
   */
  completeFlush(directory: DirectoryNode, mark: number): void {
    const durable = new Set([directory]);
    const unflushed: EntryChange[] = [];
    for (const change of this.#changes.toReversed()) {
      if (change.sequence < mark && change.directories.some((affected) => durable.has(affected))) {
        for (const affected of change.directories) durable.add(affected);
      } else {
        unflushed.push(change);
      }
    }
    this.#changes = unflushed.reverse();
  }

  /**
   * Simulates a power loss. Each change is lost with `lossProbability`, along with all later changes to the
   * same directory.
   */
  crash(random: Random, lossProbability: number): void {
    const lossyDirectories = new Set<DirectoryNode>();
    const lost: EntryChange[] = [];
    for (const change of this.#changes) {
      if (
        !change.directories.some((affected) => lossyDirectories.has(affected)) &&
        !random.chance(lossProbability)
      )
        continue;
      for (const affected of change.directories) lossyDirectories.add(affected);
      lost.push(change);
    }
    for (const change of lost.toReversed()) change.undo();
    this.#changes = [];
  }

  /** Yields all linked files, depth first, in byte order of their names. */
  *files(directory: DirectoryNode = this.root): Generator<FileNode> {
    for (const name of sortedNames(directory)) {
      const node = directory.entries.get(name) as TreeNode;
      if (node.kind === 'file') yield node;
      else yield* this.files(node);
    }
  }

  #link(directory: DirectoryNode, name: string, node: TreeNode): void {
    attach(node, directory, name);
    this.#record([directory], () => detach(node));
  }

  #record(directories: readonly DirectoryNode[], undo: () => void): void {
    this.#changes.push({ sequence: this.#nextSequence++, directories, undo });
  }
}

/** Returns a node's absolute path. For an unlinked node, returns the part of the path that is still known. */
export function pathOf(node: TreeNode): string {
  const names: string[] = [];
  for (let current: TreeNode | null = node; current !== null && current.name !== ''; current = current.parent)
    names.push(current.name);
  return `/${names.reverse().join('/')}`;
}

/** Returns the entry names in byte order. */
export function sortedNames(directory: DirectoryNode): string[] {
  return [...directory.entries.keys()].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function splitPath(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}

function createDirectoryNode(inode: number, parent: DirectoryNode | null, name: string): DirectoryNode {
  return { kind: 'directory', inode, entries: new Map(), modifiedMs: 0, parent, name };
}

function attach(node: TreeNode, directory: DirectoryNode, name: string): void {
  assert(
    node.parent === null && !directory.entries.has(name),
    'the node is already linked or the name is taken',
  );
  directory.entries.set(name, node);
  node.parent = directory;
  node.name = name;
}

function detach(node: TreeNode): void {
  assert(node.parent?.entries.get(node.name) === node, 'the directory entry does not refer to this node');
  node.parent.entries.delete(node.name);
  node.parent = null;
}
