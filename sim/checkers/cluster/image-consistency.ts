import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * All nodes have the same metadata image at a given offset, whether they replayed the log or loaded a
 * snapshot.
 */
export class ImageConsistencyChecker implements Checker {
  readonly invariant = 'metadata images at the same offset are equal';
  readonly #byOffset = new Map<number, { readonly node: string; readonly content: string }>();

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'image') return;
    const { image, node } = event;
    const { offset } = image.provenance;
    const content = serializeImage(image);
    const other = this.#byOffset.get(offset);
    if (other === undefined) this.#byOffset.set(offset, { node, content });
    else if (other.content !== content)
      throw new Violation(
        this.invariant,
        `${node} and ${other.node} differ at offset ${offset}: ${firstDifference(content, other.content)}`,
      );
  }
}

/** Serializes the epoch and all records, one per line. */
function serializeImage(image: MetadataImage): string {
  const lines = [`epoch ${image.provenance.epoch}`];
  for (const record of image.toRecords()) lines.push(JSON.stringify(record));
  return lines.join('\n');
}

/** Describes the first line that only `content` has, or else the first line that only `other` has. */
function firstDifference(content: string, other: string): string {
  const [lines, otherLines] = [content.split('\n'), other.split('\n')];
  const extra = lines.find((line) => !otherLines.includes(line));
  return (
    extra ?? `missing ${otherLines.find((line) => !lines.includes(line)) ?? 'nothing, but the order differs'}`
  );
}
