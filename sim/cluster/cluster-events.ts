import type { Uuid } from '../../src/base/uuid.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';

/**
 * A metadata change requested by a client. All changes are idempotent, because a request whose response was
 * lost may be executed late or twice.
 */
export type MetadataChange =
  | { readonly type: 'create'; readonly topicId: Uuid; readonly name: string; readonly partitions: number }
  | { readonly type: 'delete'; readonly topicId: Uuid }
  /** The topic has at least `count` partitions. */
  | { readonly type: 'partitions'; readonly topicId: Uuid; readonly count: number }
  /** Sets a config that is never altered again. */
  | { readonly type: 'config'; readonly topicId: Uuid; readonly key: string; readonly value: string };

/** Events emitted by the clients and nodes of a cluster. */
export type ClusterEvent =
  /** A client is about to request a change from a broker. */
  | { readonly kind: 'change-request'; readonly change: MetadataChange; readonly broker: string }
  /** A broker acknowledged the change. */
  | { readonly kind: 'change-acknowledged'; readonly change: MetadataChange; readonly broker: string }
  /** A node begins startup. */
  | { readonly kind: 'node-starting'; readonly node: string; readonly atMs: number }
  /** A node has published a metadata image. */
  | {
      readonly kind: 'image';
      readonly node: string;
      readonly image: MetadataImage;
      readonly atMs: number;
    }
  /** All faults have been lifted and the cluster has recovered. */
  | { readonly kind: 'healed' }
  /** A node became the active controller in this epoch. */
  | { readonly kind: 'controller-activated'; readonly node: string; readonly epoch: number };

/** Formats an event as a trace line. */
export function describeClusterEvent(event: ClusterEvent): string {
  switch (event.kind) {
    case 'change-request':
      return `request to ${event.broker}: ${describeChange(event.change)}`;
    case 'change-acknowledged':
      return `${event.broker} acknowledged: ${describeChange(event.change)}`;
    case 'node-starting':
      return `${event.node} starts`;
    case 'image':
      return `${event.node} is at offset ${event.image.provenance.offset}, epoch ${event.image.provenance.epoch}`;
    case 'healed':
      return 'healed';
    case 'controller-activated':
      return `${event.node} is the active controller in epoch ${event.epoch}`;
  }
}

export function describeChange(change: MetadataChange): string {
  switch (change.type) {
    case 'create':
      return `create ${change.name} ${change.topicId} with ${change.partitions} partitions`;
    case 'delete':
      return `delete ${change.topicId}`;
    case 'partitions':
      return `expand ${change.topicId} to ${change.count} partitions`;
    case 'config':
      return `set ${change.key} of ${change.topicId} to ${change.value}`;
  }
}
