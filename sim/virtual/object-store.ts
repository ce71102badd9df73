import { Random } from '../../src/base/random.ts';
import type { Clock } from '../../src/io/clock.ts';
import { type ClientHost, VirtualStoreClient } from './object-store-client.ts';
import { VirtualBucket } from './object-store-bucket.ts';

/** A simulated object store that all nodes of a cluster share. */
export class VirtualObjectStore extends VirtualBucket {
  /** @param options `clock` must outlive the nodes */
  constructor(options: { readonly clock: Clock; readonly random?: Random }) {
    super(options.clock, options.random ?? new Random(1));
  }

  /** Returns the port for one process. It dies with the process's clock, but requests in flight arrive. */
  client(host: ClientHost): VirtualStoreClient {
    return new VirtualStoreClient(this, host);
  }
}
