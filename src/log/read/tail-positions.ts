/** Number of batches tracked. */
const SLOTS = 16;
/** The fields of a slot. */
const BASE_OFFSET = 0;
const END_OFFSET = 1;
const POSITION = 2;
const SLOT_FIELDS = 3;
const NO_SLOTS: number[] = [];

/**
 * The positions of the last few batches in the active segment, so that reads and high watermarks near the log
 * end need no disk access. Stored in a ring buffer. A batch is identified by its age, where 1 is the
 * newest.
 */
export class TailPositions {
  /**
   * Allocated lazily, because most logs on a large broker are idle. A typed array would add an object and a
   * native allocation, and so two cache misses to every append and read.
   */
  #slots = NO_SLOTS;
  #count = 0;
  #next = 0;

  push(baseOffset: number, endOffset: number, position: number): void {
    if (this.#slots === NO_SLOTS) this.#slots = Array.from({ length: SLOTS * SLOT_FIELDS }, () => 0);
    const start = this.#next * SLOT_FIELDS;
    this.#slots[start + BASE_OFFSET] = baseOffset;
    this.#slots[start + END_OFFSET] = endOffset;
    this.#slots[start + POSITION] = position;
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
    while (age < this.#count && this.#field(age + 1, END_OFFSET) > offset) age++;
    if (age === 0 || age < this.#count) return age;
    // The oldest tracked batch is the result only if no earlier, untracked batch can contain the offset.
    return this.baseOffsetAt(age) <= offset ? age : 0;
  }

  baseOffsetAt(age: number): number {
    return this.#field(age, BASE_OFFSET);
  }

  positionAt(age: number): number {
    return this.#field(age, POSITION);
  }

  #field(age: number, field: number): number {
    return this.#slots[((this.#next - age + SLOTS) % SLOTS) * SLOT_FIELDS + field] as number;
  }
}
