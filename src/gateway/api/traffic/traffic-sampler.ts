import type { BestEffortAdmin } from '../../../client/admin/best-effort-admin.ts';
import { sampleTraffic, type TrafficSample } from '../../../client/traffic/traffic-sample.ts';
import type { Caller } from '../../auth/caller.ts';
import { createBestEffortAdmin } from '../topics/partial-results.ts';

/** Use with `Caller.shared`. */
export function createTrafficSampler(caller: Caller): TrafficSampler {
  return new TrafficSampler(caller.shared(createBestEffortAdmin));
}

/** A sample can take megabytes, so a caller has one in flight, which concurrent requests may share. */
export class TrafficSampler {
  readonly #admin: BestEffortAdmin;
  #inFlight: { readonly windowMs: number; readonly sample: Promise<TrafficSample> } | null = null;

  constructor(admin: BestEffortAdmin) {
    this.#admin = admin;
  }

  async sample(windowMs: number): Promise<TrafficSample> {
    while (this.#inFlight !== null && this.#inFlight.windowMs !== windowMs) await this.#inFlight.sample;
    this.#inFlight ??= {
      windowMs,
      sample: sampleTraffic(this.#admin, windowMs).finally(() => (this.#inFlight = null)),
    };
    return this.#inFlight.sample;
  }

  close(): void {
    this.#inFlight = null;
  }
}
