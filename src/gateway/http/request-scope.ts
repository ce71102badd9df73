/** The lifetime of a request. Unlike `AbortSignal.any`, it detaches from long-lived signals when it ends. */
export class RequestScope {
  readonly #controller = new AbortController();
  readonly #cleanups: (() => void)[] = [];

  constructor(sources: readonly AbortSignal[]) {
    const abort = (): void => this.#controller.abort();
    for (const source of sources) {
      if (source.aborted) abort();
      source.addEventListener('abort', abort);
      this.onClose(() => source.removeEventListener('abort', abort));
    }
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  onClose(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  close(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    this.#controller.abort();
  }
}
