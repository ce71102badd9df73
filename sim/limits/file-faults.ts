/** Corrupts and removes the files of a broker. */
import type { Random } from '../../src/base/random.ts';
import { BOOT_ID_FILE } from '../../src/log/directory/boot-id-file.ts';
import { BATCH_HEADER_BYTES } from '../../src/records/batch.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { DATA_DIRECTORY } from '../core/simulated-node.ts';
import { type FileNode, pathOf, type TreeNode } from '../virtual/disk-tree.ts';
import { contentOf, validBatches } from './stored-records.ts';

export const FILE_FAULTS = [
  'corrupt',
  'corrupt',
  'corrupt',
  'truncate',
  'remove',
  'remove-segment',
  'remove-log',
] as const;
export type FileFault = (typeof FILE_FAULTS)[number];
/** `voter` is the metadata log directory of a controller, and `broker` any other file. */
export type FaultTarget = 'broker' | 'voter';

const METADATA_LOG = `${DATA_DIRECTORY}/__cluster_metadata-0`;
const RECOVERY_POINTS = `${DATA_DIRECTORY}/recovery-point-offset-checkpoint`;
/** The files that formatting writes. An operator restores them from a backup. */
const FORMAT_FILE = /\/(meta\.properties|bootstrap\.checkpoint)$/;
/** The base offset, length, leader epoch and magic. */
const BYTES_OUTSIDE_CRC = 17;

export class FileFaults {
  readonly #node: ClusterNode;
  readonly #random: Random;
  readonly #backup = new Map<string, Buffer>();
  #isMetadataDamaged = false;

  constructor(node: ClusterNode, random: Random) {
    this.#node = node;
    this.#random = random;
  }

  /** Returns a description for the trace. */
  inject(fault: FileFault, target: FaultTarget): string {
    const isAboutLog = fault === 'remove-segment' || fault === 'remove-log';
    const file = this.#pickFile(target, isAboutLog || this.#random.chance(target === 'voter' ? 0.3 : 0.6));
    if (file === null || file.parent === null) return 'no file';
    const [path, bytes] = [pathOf(file), contentOf(file)];
    if (FORMAT_FILE.test(path) && !this.#backup.has(path)) this.#backup.set(path, bytes);
    this.#isMetadataDamaged ||= path.startsWith(METADATA_LOG);
    const position = this.#pickPosition(file.name.endsWith('.log') ? validBatches(bytes) : [], bytes.length);
    const [baseName = ''] = file.name.split('.');
    if (fault === 'corrupt')
      file.content.write(position, Buffer.of((bytes[position] ?? 0) ^ (1 << this.#random.below(8))), 0);
    else if (fault === 'truncate') file.content.truncate(position, 0);
    else if (fault === 'remove-segment')
      this.#remove([...file.parent.entries.values()].filter(({ name }) => name.startsWith(baseName)));
    else this.#remove([fault === 'remove' ? file : file.parent]);
    file.content.completeFlush(file.content.flushMark());
    // A fault of the device shows only when the file is read from it again.
    this.#node.machine.disk.evict([file]);
    const batch = validBatches(bytes).findLast((start) => start <= position);
    const detail = batch === undefined ? '' : ` (byte ${position - batch} of a batch)`;
    return `${fault} ${path}${fault.startsWith('remove') ? '' : ` at ${position} of ${bytes.length}${detail}`}`;
  }

  get isClusterIdCorrupt(): boolean {
    const { tree } = this.#node.machine.disk;
    const clusterIdOf = (bytes: Buffer) => /^cluster\.id=.*/m.exec(bytes.toString())?.[0];
    return [...tree.files()].some((file) => {
      const original = file.name === 'meta.properties' ? this.#backup.get(pathOf(file)) : undefined;
      return original !== undefined && clusterIdOf(original) !== clusterIdOf(contentOf(file));
    });
  }

  /** Does what an operator would after a failed startup. It never touches a partition's records. */
  restore(): void {
    const { tree } = this.#node.machine.disk;
    for (const [path, bytes] of this.#backup) this.#replace(path, bytes);
    if (this.#isMetadataDamaged) this.#remove([tree.find(METADATA_LOG) ?? []].flat());
    this.discardBackup();
  }

  /** Does what an operator would to give up the records from a corrupt batch on. */
  giveUpFrom(topic: string, offset: number): void {
    const { tree } = this.#node.machine.disk;
    const isLater = ({ name, parent }: FileNode): boolean =>
      parent?.name === `${topic}-0` && Number(/^\d{20}/.exec(name)?.[0]) > offset;
    this.#remove([...tree.files()].filter((each) => isLater(each) || each.name === BOOT_ID_FILE));
    const file = tree.find(RECOVERY_POINTS);
    if (file?.kind !== 'file') return;
    const text = contentOf(file)
      .toString()
      .replace(new RegExp(`^${topic} 0 \\d+$`, 'm'), `${topic} 0 0`);
    this.#replace(RECOVERY_POINTS, Buffer.from(text));
  }

  /** Called when the disk is replaced. */
  discardBackup(): void {
    this.#backup.clear();
    this.#isMetadataDamaged = false;
  }

  #pickFile(target: FaultTarget, onlySegments: boolean): FileNode | null {
    const files = [...this.#node.machine.disk.tree.files()].filter((file) => {
      const path = pathOf(file);
      if (target === 'voter')
        return path.startsWith(METADATA_LOG) && (!onlySegments || path.endsWith('.log'));
      if (path.startsWith(METADATA_LOG) || FORMAT_FILE.test(path))
        return !onlySegments && !this.#node.plan.isController;
      return !onlySegments || (path.endsWith('.log') && file.content.sizeBytes > 0);
    });
    if (files.length === 0) return null;
    // Every kind of file is equally likely, however many segments there are.
    const byKind = Map.groupBy(files, (file) => pathOf(file).replaceAll(/\d/g, ''));
    const ofKind = this.#random.pick([...byKind.values()]);
    return this.#random.chance(0.3) ? (ofKind.at(-1) ?? null) : this.#random.pick(ofKind);
  }

  /** Any byte, but batch headers more often. */
  #pickPosition(batches: readonly number[], sizeBytes: number): number {
    const random = this.#random;
    if (batches.length === 0 || random.chance(0.3)) return random.below(Math.max(sizeBytes, 1));
    return (
      random.pick(batches) +
      random.below(random.pick([1, BYTES_OUTSIDE_CRC, BYTES_OUTSIDE_CRC, BATCH_HEADER_BYTES]))
    );
  }

  #replace(path: string, bytes: Buffer): void {
    const { tree, wallMs } = this.#node.machine.disk;
    this.#remove([tree.find(path) ?? []].flat());
    const { content, parent } = tree.createFile(path, wallMs);
    content.write(0, bytes, 0);
    content.completeFlush(content.flushMark());
    if (parent !== null) tree.completeFlush(parent, tree.flushMark());
  }

  #remove(nodes: readonly TreeNode[]): void {
    const { tree } = this.#node.machine.disk;
    for (const node of nodes) {
      const { parent } = node;
      tree.remove(node);
      if (parent !== null) tree.completeFlush(parent, tree.flushMark());
    }
  }
}
