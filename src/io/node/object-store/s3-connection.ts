import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import type { S3StoreConfig } from '../../object-store.ts';
import { isRetriable, redirectedRegion, type SdkError, toStoreError, TransferError } from './s3-errors.ts';

const MAX_ATTEMPTS = 4;
/** The first backoff as a fraction of the stall timeout. Both double with each attempt. */
const BACKOFF_FACTOR = 0.1;
const MAX_STALL_MS = 120_000;
/** Idle sockets are closed before S3 would close them. The backend limits the number of sockets. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 15_000 };

export interface S3Request {
  /** Completes "Cannot ...". */
  readonly action: string;
  readonly key: string;
  /** Lengthens the stall timeout. */
  readonly stallFactor?: number;
  readonly signal?: AbortSignal;
}

export interface Attempt {
  readonly client: S3Client;
  /** Also covers the bodies of the request and the response. */
  readonly abortSignal: AbortSignal;
  readonly onProgress: () => void;
}

/** Sends requests with deadlines and retries. The SDK's own do not cover bodies. */
export class S3Connection {
  readonly #config: S3StoreConfig;
  readonly #stallMs: number;
  readonly #agents = { httpAgent: new HttpAgent(AGENT_OPTIONS), httpsAgent: new HttpsAgent(AGENT_OPTIONS) };
  #client: Promise<S3Client>;
  #region: string | null;
  /** Without any user name or password. */
  #origin: string | null = null;

  constructor(config: S3StoreConfig, stallMs: number) {
    this.#config = config;
    this.#stallMs = stallMs;
    this.#region = config.region;
    this.#client = this.#createClient();
  }

  urlOf(key: string): string {
    return `s3://${this.#config.bucket}/${key}`;
  }

  /** @throws ObjectStoreError */
  async send<T>(request: S3Request, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      const stallMs = this.#stallMs * 2 ** (attempt - 1);
      try {
        return await this.#attempt(
          request,
          Math.min(stallMs * (request.stallFactor ?? 1), MAX_STALL_MS),
          work,
        );
      } catch (thrown) {
        request.signal?.throwIfAborted();
        const error = thrown as SdkError;
        const isRedirected = this.#followRedirect(error);
        if (attempt === MAX_ATTEMPTS || !(isRedirected || isRetriable(error))) {
          const location = this.#origin === null ? `in AWS region ${this.#region}` : `at ${this.#origin}`;
          throw toStoreError(error, `Cannot ${request.action} ${this.urlOf(request.key)} ${location}`);
        }
        if (!isRedirected) await sleep(stallMs * BACKOFF_FACTOR * (0.5 + Math.random()));
      }
    }
  }

  async #attempt<T>(
    { signal }: S3Request,
    stallMs: number,
    work: (attempt: Attempt) => Promise<T>,
  ): Promise<T> {
    const client = await this.#client;
    signal?.throwIfAborted();
    const controller = new AbortController();
    // The SDK ignores the signal while it loads credentials.
    const interrupted = Promise.withResolvers<never>();
    const timer = setTimeout(() => {
      this.#closeIdleSockets();
      interrupted.reject(new TransferError(`timed out after ${stallMs} ms without progress`));
    }, stallMs);
    signal?.addEventListener('abort', interrupted.reject);
    try {
      const working = work({ client, abortSignal: controller.signal, onProgress: () => timer.refresh() });
      return await Promise.race([working, interrupted.promise]);
    } catch (error) {
      controller.abort();
      throw error;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', interrupted.reject);
    }
  }

  /** They may lead to the same unresponsive server as the stalled one. */
  #closeIdleSockets(): void {
    for (const agent of Object.values(this.#agents))
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
  }

  /** Unlike the SDK's `followRegionRedirects`, this keeps the region for later requests. */
  #followRedirect(error: SdkError): boolean {
    const region = redirectedRegion(error);
    if (region !== null && region !== this.#region) {
      this.#region = region;
      this.#client = this.#createClient();
    }
    return region !== null;
  }

  async #createClient(): Promise<S3Client> {
    const { credentials, endpoint, usesPathStyle } = this.#config;
    const options: S3ClientConfig = {
      ...(credentials !== null && { credentials: { ...credentials } }),
      ...(endpoint !== null && { endpoint }),
      requestHandler: this.#agents,
      maxAttempts: 1,
      expectContinueHeader: false,
      // Many S3-compatible servers reject the newer checksums, or store their framing as data.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    };
    const defaults = new S3Client(options).config;
    this.#region ??= await defaults.region().catch(() => 'us-east-1');
    const customEndpoint = endpoint ?? (await defaults.serviceConfiguredEndpoint?.()) ?? null;
    if (customEndpoint !== null)
      this.#origin = URL.parse(customEndpoint)?.origin ?? 'an invalid endpoint URL';
    return new S3Client({
      ...options,
      region: this.#region,
      forcePathStyle: usesPathStyle ?? customEndpoint !== null,
    });
  }
}
