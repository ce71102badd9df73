/** A queue in which users take turns, and in which one user can fill at most half of the free space. */
export class FairQueue<Item extends { readonly user?: string | null }> {
  readonly #capacity: number;
  /** The user whose turn is next comes first. */
  readonly #byUser = new Map<string | null | undefined, Set<Item>>();
  #size = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Returns false if there is no room. */
  add(item: Item): boolean {
    const items = this.#byUser.get(item.user) ?? new Set();
    if (items.size >= this.#capacity - this.#size) return false;
    this.#byUser.set(item.user, items.add(item));
    this.#size++;
    return true;
  }

  /** Returns the first item that matches among each user's oldest, and removes it. */
  take(matches: (item: Item) => boolean = () => true): Item | undefined {
    for (const [item] of this.#byUser.values())
      if (item !== undefined && matches(item) && this.delete(item)) return item;
    return undefined;
  }

  /** Repeats `take` lazily, so that `matches` sees the effect of earlier items. */
  *takeAll(matches: (item: Item) => boolean): Generator<Item> {
    for (let item = this.take(matches); item !== undefined; item = this.take(matches)) yield item;
  }

  /** Ends the turn of the item's user. Returns false if the item is not queued. */
  delete(item: Item): boolean {
    const items = this.#byUser.get(item.user);
    if (items?.delete(item) !== true) return false;
    this.#size--;
    this.#byUser.delete(item.user);
    if (items.size > 0) this.#byUser.set(item.user, items);
    return true;
  }
}
