import type { Network } from '../../../io/network.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import type { Authorizer } from '../../../security/authorizer.ts';
import type { Quotas } from '../../../security/quotas.ts';
import type { ForwardServices } from '../../forward.ts';

/** Dependencies of the handlers shared by brokers and controllers. */
export interface AdminServices extends ForwardServices {
  readonly authorizer: Authorizer;
  readonly network: Pick<Network, 'resolveHost'>;
  readonly securityPorts: SecurityPorts;
  /** Absent on controllers, where the forwarding broker enforces quotas. */
  readonly quotas?: Quotas;
  /** The latest published metadata. */
  readonly metadataCache: { readonly image: MetadataImage };
  readonly limits: {
    /** `delete.topic.enable`. */
    readonly deleteTopics: boolean;
  };
  readonly partitions: {
    /**
     * Calls `done` once the local replicas reflect the latest metadata. On a controller, which has no
     * replicas, it is called immediately.
     */
    onceSettled(done: () => void): void;
  };
}
