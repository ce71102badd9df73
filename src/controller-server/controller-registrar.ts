import { ErrorCode, errorName } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { Uuid } from '../base/uuid.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';
import type { NodeEndpoint } from '../metadata/cluster/broker-registration.ts';
import type { ControllerChannel } from '../metadata/channel/controller-channel.ts';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { hasControllerRegistration } from '../metadata/features/metadata-version.ts';
import {
  ADVERTISED_FEATURES,
  BALANCER_MARKER,
  MACHINES_MARKER,
  MIRRORS_MARKER,
  PRODUCT_MARKER,
} from '../metadata/features/supported-features.ts';

const RETRY_DELAY_MS = 1_000;

export interface ControllerRegistrarOptions {
  readonly nodeId: number;
  readonly incarnationId: Uuid;
  /** The advertised controller listeners. */
  readonly endpoints: readonly NodeEndpoint[];
  /** See `replicationFactorMarker`. */
  readonly factorMarker: { readonly name: string; readonly minLevel: number; readonly maxLevel: number };
  readonly channel: ControllerChannel;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Registers this node with the active controller if the metadata version supports it and the metadata does
 * not contain this incarnation yet.
 */
export class ControllerRegistrar implements MetadataPublisher {
  readonly #options: ControllerRegistrarOptions;
  #isInFlight = false;
  #isClosed = false;
  #retryTimer: TimerHandle | null = null;
  #image: MetadataImage | null = null;

  constructor(options: ControllerRegistrarOptions) {
    this.#options = options;
  }

  onMetadata(_delta: MetadataDelta, image: MetadataImage): void {
    this.#image = image;
    this.#register();
  }

  close(): void {
    this.#isClosed = true;
    if (this.#retryTimer !== null) this.#options.clock.cancel(this.#retryTimer);
    this.#retryTimer = null;
  }

  #register(): void {
    const { channel, endpoints, incarnationId, logger, nodeId } = this.#options;
    const image = this.#image;
    if (image === null || this.#isInFlight || this.#isClosed || this.#retryTimer !== null) return;
    if (!hasControllerRegistration(image.features.metadataVersion)) return;
    if (image.cluster.controllers.get(nodeId)?.incarnationId === incarnationId) return;
    this.#isInFlight = true;
    const request = {
      controllerId: nodeId,
      incarnationId,
      zkMigrationReady: false,
      listeners: endpoints.map((endpoint) => ({ ...endpoint })),
      features: [
        ...ADVERTISED_FEATURES,
        PRODUCT_MARKER,
        MACHINES_MARKER,
        MIRRORS_MARKER,
        BALANCER_MARKER,
        this.#options.factorMarker,
      ].map(({ name, minLevel, maxLevel }) => ({
        name,
        minSupportedVersion: minLevel,
        maxSupportedVersion: maxLevel,
      })),
    };
    channel.registerController(request, (errorCode, response) => {
      this.#isInFlight = false;
      const code = response?.errorCode ?? errorCode;
      if (code === ErrorCode.NONE || this.#isClosed) return;
      logger.debug('Controller registration failed; retrying', {
        event: 'controller.registration_failed',
        errorCode: code,
        error: errorName(code),
      });
      this.#retryLater();
    });
  }

  #retryLater(): void {
    const { clock } = this.#options;
    this.#retryTimer = clock.schedule(clock.monotonicMs() + RETRY_DELAY_MS, () => {
      this.#retryTimer = null;
      this.#register();
    });
  }
}
