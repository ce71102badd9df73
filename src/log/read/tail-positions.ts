/** Number of batches tracked. */
const SLOTS = 16;
const NO_SLOTS = new Float64Array(0);

/**
 * The positions of the last few batches in the active segment, so that reads and high watermarks near the log
 * end need no disk access. Stored in parallel ring buffers. A batch is identified by its age, where 1 is the
 * newest.
 */
export class TailPositions {
  /** Allocated lazily, because most logs on a large broker are idle. */
  #baseOffsets = NO_SLOTS;
  #endOffsets = NO_SLOTS;
  #positions = NO_SLOTS;
  #count = 0;
  #next = 0;

  push(baseOffset: number, endOffset: number, position: number): void {
    if (this.#positions === NO_SLOTS) {
      this.#baseOffsets = new Float64Array(SLOTS);
      this.#endOffsets = new Float64Array(SLOTS);
      this.#positions = new Float64Array(SLOTS);
    }
    this.#baseOffsets[this.#next] = baseOffset;
    this.#endOffsets[this.#next] = endOffset;
    this.#positions[this.#next] = position;
    this.#next = (this.#next + 1) % SLOTS;
    if (this.#count < SLOTS) this.#count++;
  }

  /** Called after a truncation or roll. */
  clear(): void {
    this.#count = 0;
  }

  /**
   * Returns the age of the first batch whose last offset is >= `offset`, or 0 if that batch is not tracked.
   */
  ageOf(offset: number): number {
    let age = 0;
    while (age < this.#count && (this.#endOffsets[this.#slot(age + 1)] as number) > offset) age++;
    if (age === 0 || age < this.#count) return age;
    // The oldest tracked batch is the result only if no earlier, untracked batch can contain the offset.
    return this.baseOffsetAt(age) <= offset ? age : 0;
  }

  baseOffsetAt(age: number): number {
    return this.#baseOffsets[this.#slot(age)] as number;
  }

  positionAt(age: number): number {
    return this.#positions[this.#slot(age)] as number;
  }

  #slot(age: number): number {
    return (this.#next - age + SLOTS) % SLOTS;
  }
}
