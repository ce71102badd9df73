// Tests that the workers, tiered topics, backup, mirror, policies and evidence files of released versions
// load and can be continued.
import assert from 'node:assert/strict';
import { globSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import {
  FeatureNode,
  type FeaturesContent,
  linesOf,
  readFeatures,
  readRestorable,
} from './features-content.ts';
import { FORMATS, unpackDirectories } from './fixtures.ts';

for (const { format, commit } of FORMATS.filter((released) => released.format >= 4)) {
  const name = `format ${format} (${commit.slice(0, 7)})`;

  test(`a node continues the workers, tiered topics, mirror and policies of ${name}`, async (t) => {
    const { root, released, start } = unpack(t, format);
    const [source, node] = await Promise.all([
      start(FeatureNode.plain(ROOT_DIRECTORY, join(root, 'source'))),
      start(FeatureNode.tiered(ROOT_DIRECTORY, root)),
    ]);
    assert.partialDeepStrictEqual(await readFeatures(node), released);
    const isOpenToOthers = (path: string) => (statSync(path).mode & 0o007) !== 0;
    assert.deepEqual(globSync(join(root, 'node/disk-*/*')).filter(isOpenToOthers), []);
    await assert.rejects(node.cli('topics create new-wide -p 5'), /partitions.max=4 of policy guarded/);
    await assert.rejects(node.cli('topics delete spread --yes'), /deletion.protection/);

    await source.cli('produce mirrored -K :', linesOf(1));
    await node.cli(`mirror alter origin --source ${source.process.bootstrap}`);
    await node.cli('mirror status origin --wait --timeout 1m');
    const mirrored = await source.records('mirrored');
    assert.match(mirrored, /^80 /);

    // The second startup reads the files as the current version has left them.
    await node.process.stop();
    await node.start();
    assert.partialDeepStrictEqual(await readFeatures(node), { ...released, mirrored });
    await node.cli('produce tiered', 'later\n');
    assert.equal(await node.cli('consume tiered --newest 1 -f %o|%s'), '246|later');
  });

  test(`a new cluster restores the store of ${name}`, async (t) => {
    const { root, released, start } = unpack(t, format);
    const node = await start(FeatureNode.plain(ROOT_DIRECTORY, join(root, 'restored')));
    await node.cli(`mirror create restore --source ${join(root, 'store')} --acls User:.*`);
    await node.cli('mirror status restore --wait --timeout 1m');
    await node.cli('mirror failover restore --yes');
    const { tiered, compacted, offsets, acls } = released;
    assert.partialDeepStrictEqual(await readRestorable(node), { tiered, compacted, offsets, acls });
  });

  test(`the evidence files of ${name} tell a lost segment from a compaction gap`, async (t) => {
    expectErrors('log.records_missing_between_segments', 'replica.corrupt', 'replica.unrepairable');
    const { root, start } = unpack(t, format);
    const [, lost = assert.fail()] = globSync(join(root, 'node/**/compacted-0/*.log')).sort();
    for (const path of globSync(lost.replace(/log$/, '*'))) rmSync(path);
    const node = await start(FeatureNode.tiered(ROOT_DIRECTORY, root));
    const health = () => node.cli('cluster health');
    await retryUntilPasses(() => assert.rejects(health(), /corrupt or missing records in compacted:0/));
  });
}

function unpack(t: TestContext, format: number) {
  const { path, remove } = temporaryDirectory('released');
  const nodes: FeatureNode[] = [];
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.process.dispose()));
    remove();
  });
  const start = async (prepared: Promise<FeatureNode>): Promise<FeatureNode> => {
    const node = await prepared;
    nodes.push(node);
    await node.start();
    return node;
  };
  return { root: path, released: unpackDirectories<FeaturesContent>(format, 'features', path), start };
}
