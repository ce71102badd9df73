import type { Network } from '../../io/network.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Quotas } from '../../security/quotas.ts';
import type { ForwardServices } from '../forward.ts';

/** What the handlers need that brokers and controllers share. */
export interface AdminServices extends ForwardServices {
  readonly authorizer: Authorizer;
  readonly network: Pick<Network, 'addressOf'>;
  readonly securityPorts: SecurityPorts;
  /** Left out by controllers, which clients ask through brokers. */
  readonly quotas?: Quotas;
  /** The newest published metadata. */
  readonly view: { readonly image: MetadataImage };
  readonly limits: {
    /** `delete.topic.enable`. */
    readonly deleteTopics: boolean;
  };
  readonly partitions: {
    /** `done` is called when this node has done what the newest metadata asks of it. */
    whenSettled(done: () => void): void;
  };
}
