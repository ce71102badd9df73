import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { OpenPaths, type PathNode } from './open-paths.ts';

test('matches a plain list of paths under arbitrary renames and removals', async () => {
  const path = fc
    .array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength: 3 })
    .map((names) => `/${names.join('/')}`);
  const step = fc.oneof(
    fc.record({ kind: fc.constant('add' as const), from: path, to: path }),
    fc.record({ kind: fc.constant('rename' as const), from: path, to: path }),
    fc.record({ kind: fc.constant('detach' as const), from: path, to: path }),
    fc.record({ kind: fc.constant('close' as const), from: path, to: path }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 25 }), (steps) => {
      const paths = new OpenPaths<number>();
      const nodes = new Map<number, PathNode<number>>();
      const expected = new Map<number, string>();
      const below = (parent: string) =>
        [...expected].filter(([, filePath]) => filePath === parent || filePath.startsWith(`${parent}/`));
      const expectDetached = (detached: number[], parent: string): void => {
        assert.deepEqual(
          detached.toSorted((a, b) => a - b),
          below(parent).map(([file]) => file),
        );
        for (const file of detached) expected.delete(file);
      };
      steps.forEach(({ kind, from, to }, file) => {
        if (kind === 'add') {
          nodes.set(file, paths.add(from, file));
          expected.set(file, from);
        } else if (kind === 'detach') {
          expectDetached(paths.detach(from), from);
        } else if (kind === 'close') {
          const [first] = below(from);
          if (first === undefined) return;
          paths.remove(nodes.get(first[0]) as PathNode<number>, first[0]);
          expected.delete(first[0]);
        } else if (!to.startsWith(`${from}/`) && !from.startsWith(`${to}/`) && from !== to) {
          const moved = below(from);
          expectDetached(paths.rename(from, to), to);
          for (const [id, filePath] of moved) expected.set(id, to + filePath.slice(from.length));
        }
        for (const [id, filePath] of expected)
          assert.equal(paths.pathOf(nodes.get(id) as PathNode<number>), filePath);
      });
    }),
  );
});

test('a path keeps its drive letter or UNC prefix across a rename', () => {
  for (const root of ['C:', '//server/share']) {
    const paths = new OpenPaths<number>();
    const node = paths.add(`${root}/data/t-0/0.log`, 1);
    paths.rename(`${root}/data/t-0`, `${root}/data/t-0-delete`);
    assert.equal(paths.pathOf(node), `${root}/data/t-0-delete/0.log`);
  }
});
