import { KerberosError } from '../../kerberos.ts';
import type { KerberosRequest, KerberosResult } from '../addon/binding.ts';
import { isIpAddress } from '../ip-address.ts';
import { KdcQueue } from './call-queue.ts';
import { callLibrary } from './library.ts';

/** Also the maximum number of threads that wait for service tickets. */
const MAX_TARGETS = 256;

type TicketRequest = Required<Pick<KerberosRequest, 'principal' | 'cache' | 'service' | 'host'>>;

interface Target {
  readonly queue: KdcQueue;
  /** Whether the KDC knows the service by its host's canonical name instead of the name as written. */
  isCanonical: boolean;
}

/** Each client and service has its own queue, so that a cached ticket never waits behind the KDC. */
export class ServiceTickets {
  /** Least recently used first. */
  readonly #targets = new Map<string, Target>();

  async initiate(request: TicketRequest): Promise<KerberosResult> {
    const target = this.#targetOf(request);
    const call = (isCanonical: boolean): Promise<KerberosResult> =>
      callLibrary(`get a Kerberos ticket for ${request.service}/${request.host}`, {
        ...request,
        operation: isCanonical ? 'initiate-canonical' : 'initiate',
      });
    return await target.queue.run(async () => {
      try {
        return await call(target.isCanonical);
      } catch (error) {
        if (!isUnknownService(error)) throw error;
        const result = await call(!target.isCanonical).catch((second: unknown) => {
          // The first name is the likelier one to report.
          throw isUnknownService(second) ? error : second;
        });
        target.isCanonical = !target.isCanonical;
        return result;
      }
    });
  }

  #targetOf(request: TicketRequest): Target {
    const key = JSON.stringify(request);
    const target = this.#targets.get(key) ?? {
      queue: new KdcQueue(),
      isCanonical: isIpAddress(request.host),
    };
    this.#targets.delete(key);
    if (this.#targets.size >= MAX_TARGETS) {
      const idle = [...this.#targets].find(([, { queue }]) => !queue.isBusy);
      if (idle === undefined) throw new KerberosError('transient', 'too many requests to the Kerberos KDC');
      this.#targets.delete(idle[0]);
    }
    this.#targets.set(key, target);
    return target;
  }
}

function isUnknownService(error: unknown): boolean {
  return error instanceof KerberosError && error.code === 'unknown-service';
}
