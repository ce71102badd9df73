/** Incremental parsers for line-based response bodies. */

export interface ServerEvent {
  /** `message` unless the server names the event. */
  readonly event: string;
  readonly data: string;
  /** The most recent event ID in the stream. */
  readonly id: string | null;
}

export class LineSplitter {
  #partial = '';

  /** Returns the lines that `chunk` completes. Only the chunk is scanned, so long lines take linear time. */
  push(chunk: string): string[] {
    const lines = chunk.split('\n');
    lines[0] = this.#partial + lines[0];
    this.#partial = lines.pop() ?? '';
    return lines.map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line));
  }

  /** The text after the last line break. */
  get partial(): string {
    return this.#partial;
  }
}

export class EventParser {
  #event = '';
  #data: string[] = [];
  #id: string | null = null;

  /** Returns the event that `line` completes, if any. */
  push(line: string): ServerEvent | null {
    if (line === '') {
      const event = { event: this.#event || 'message', data: this.#data.join('\n'), id: this.#id };
      const hasData = this.#data.length > 0;
      this.#event = '';
      this.#data = [];
      return hasData ? event : null;
    }
    const colon = line.indexOf(':');
    const field = colon === -1 ? line : line.slice(0, colon);
    const value = colon === -1 ? '' : line.slice(colon + (line[colon + 1] === ' ' ? 2 : 1));
    if (field === 'event') this.#event = value;
    else if (field === 'data') this.#data.push(value);
    else if (field === 'id') this.#id = value;
    return null;
  }
}
