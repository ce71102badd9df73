import type { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import type { SecureContext, SecureContextOptions, SecureVersion } from 'node:tls';
import { BrokerError } from '../../../base/broker-error.ts';
import type { CheckTls, TlsReport, TlsServerSettings, TlsSettings, TlsEndpoint } from '../../tls.ts';
import { cipherList } from './cipher-names.ts';
import { type Identity, readIdentity, readRevocationLists, readTrusted, subjectLine } from './keystores.ts';
import { TrustAnchors } from './trust-anchors.ts';

/** Minimum interval between checks for changed files. Checks only happen on new connections. */
const FILE_CHECK_INTERVAL_MS = 1000;

/** Oldest first. OpenSSL only accepts a contiguous range of versions. */
const PROTOCOLS: readonly SecureVersion[] = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];

/** Java-specific protocol names and the versions that they enable. */
const JAVA_PROTOCOLS: ReadonlyMap<string, readonly SecureVersion[]> = new Map([
  ['TLS', ['TLSv1.2', 'TLSv1.3']],
  ['SSLv2Hello', []],
  ['SSLv3', []],
]);

/** Options for Node's TLS stack, with keys and certificates as PEM text. */
interface ContextOptions extends SecureContextOptions {
  key?: string;
  cert?: string;
  ca?: string[];
  crl?: string[];
}

/** TLS settings together with the keys and certificates loaded from them. */
export interface LoadedContext<Settings extends TlsSettings> {
  readonly settings: Settings;
  readonly options: ContextOptions;
  /** Created from `options`. */
  readonly context: SecureContext;
  readonly identity: Identity | null;
  /** Null if Node's default CAs are trusted. */
  readonly trust: TrustAnchors | null;
}

/**
 * Keeps a TLS context up to date. Changed files and settings take effect for the next connection. If they are
 * unusable, a warning is logged and the previous context stays in use.
 */
export class ReloadingContext<Settings extends TlsSettings> {
  readonly #endpoint: TlsEndpoint<Settings>;
  #loaded: LoadedContext<Settings>;
  /** The settings of the last load attempt, whether or not it succeeded. */
  #lastSettings: Settings;
  #fingerprint: string;
  #lastCheckMs: number;

  /** @throws BrokerError `TLS_INVALID` */
  constructor(endpoint: TlsEndpoint<Settings>) {
    this.#endpoint = endpoint;
    endpoint.refresh?.();
    this.#lastSettings = endpoint.settings();
    this.#fingerprint = storeFingerprint(this.#lastSettings);
    this.#lastCheckMs = Date.now();
    this.#loaded = this.#loadInitial();
    endpoint.onLoaded?.(
      (next, isInterNode) => this.#validate(next, isInterNode),
      () => this.#expiresAtMs(),
    );
    this.#warnIfOutsideValidity();
  }

  /** Returns the same object until the settings or files change. */
  get current(): LoadedContext<Settings> {
    const nowMs = Date.now();
    // The absolute value keeps a backward clock step from suspending the checks.
    const isDue = Math.abs(nowMs - this.#lastCheckMs) >= FILE_CHECK_INTERVAL_MS;
    if (isDue) this.#endpoint.refresh?.();
    const settings = this.#endpoint.settings();
    if (settings === this.#lastSettings && !isDue) return this.#loaded;
    this.#lastCheckMs = nowMs;
    const fingerprint = storeFingerprint(settings);
    if (settings !== this.#lastSettings || fingerprint !== this.#fingerprint)
      this.#reload(settings, fingerprint);
    return this.#loaded;
  }

  /**
   * Loads the current settings, or else the first usable fallback. A stored dynamic config cannot be
   * corrected while the node is down, so there must be a way to start without it.
   */
  #loadInitial(): LoadedContext<Settings> {
    const configured = this.#tryLoad(this.#lastSettings);
    if (!(configured instanceof BrokerError)) return configured;
    for (const { settings, refusal } of this.#endpoint.fallbacks?.() ?? []) {
      const loaded = this.#tryLoad(settings);
      if (loaded instanceof BrokerError) continue;
      if (refusal !== null) throw new BrokerError('TLS_INVALID', `${configured.message}. ${refusal}`);
      this.#endpoint.report(
        'warn',
        'Failed to load the dynamic TLS configuration; using the static configuration',
        { event: 'tls.dynamic_config_invalid', error: configured.message },
      );
      return loaded;
    }
    throw configured;
  }

  #tryLoad(settings: Settings): LoadedContext<Settings> | BrokerError {
    try {
      return load(settings, this.#endpoint.report);
    } catch (error) {
      if (error instanceof BrokerError) return error;
      throw error;
    }
  }

  /** Returns the reason why a proposed reconfiguration must be rejected, or null. Does not apply it. */
  #validate(settings: Settings, isInterNode: boolean): string | null {
    try {
      // There may have been no connection since the last change.
      const { current } = this;
      const next = load(settings, () => undefined);
      checkIdentityChange(current, next);
      if (isInterNode) checkMutualTrust(current, next);
      return null;
    } catch (error) {
      if (error instanceof BrokerError) return error.message;
      throw error;
    }
  }

  #reload(settings: Settings, fingerprint: string): void {
    this.#lastSettings = settings;
    this.#fingerprint = fingerprint;
    try {
      const next = load(settings, this.#endpoint.report);
      checkIdentityChange(this.#loaded, next);
      this.#loaded = next;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      const problem = error.message;
      this.#endpoint.report(
        'warn',
        'Failed to reload the keystore or truststore; keeping the previous certificates',
        { event: 'tls.reload_failed', problem },
      );
      return;
    }
    const [certificate] = this.#loaded.identity?.chain ?? [];
    this.#endpoint.report('info', 'Reloaded TLS keys and certificates', {
      event: 'tls.reloaded',
      subject: subjectLine(certificate),
      validTo: certificate?.validTo ?? '',
    });
    this.#warnIfOutsideValidity();
  }

  #expiresAtMs(): number | null {
    const chain = this.current.identity?.chain ?? [];
    return chain.length === 0 ? null : Math.min(...chain.map(({ validTo }) => Date.parse(validTo)));
  }

  #warnIfOutsideValidity(): void {
    const [certificate] = this.#loaded.identity?.chain ?? [];
    if (certificate === undefined) return;
    const { validFrom, validTo } = certificate;
    const nowMs = Date.now();
    const subject = subjectLine(certificate);
    if (Date.parse(validTo) < nowMs)
      this.#endpoint.report('warn', 'TLS certificate has expired; renew it', {
        event: 'tls.certificate_expired',
        subject,
        validTo,
      });
    else if (Date.parse(validFrom) > nowMs)
      this.#endpoint.report('warn', 'TLS certificate is not yet valid; check the system clock', {
        event: 'tls.certificate_not_yet_valid',
        subject,
        validFrom,
      });
  }
}

export const checkTls: CheckTls = (endpoint) =>
  new ReloadingContext({ ...endpoint, report() {}, onLoaded() {} });

/** @throws BrokerError `TLS_INVALID` */
function load<Settings extends TlsSettings>(settings: Settings, report: TlsReport): LoadedContext<Settings> {
  const { keyStore, trustStore, cipherSuites } = settings;
  if (trustStore?.problem !== undefined) throw new BrokerError('TLS_INVALID', trustStore.problem);
  const identity = keyStore === null ? null : readIdentity(keyStore);
  const options: ContextOptions = {
    ...versionRange(settings.protocols),
    // As in Java, trust every certificate in the truststore, even if its issuer is missing.
    allowPartialTrustChain: true,
  };
  const ciphers = cipherList(cipherSuites, report);
  if (ciphers !== undefined) options.ciphers = ciphers;
  if (identity !== null) {
    options.key = identity.key.export({ type: 'pkcs8', format: 'pem' }).toString();
    options.cert = identity.chain.map(String).join('');
  }
  const revocationLists = trustStore === null ? [] : readRevocationLists(trustStore);
  const trust =
    trustStore === null ? null : new TrustAnchors(readTrusted(trustStore), revocationLists.length > 0);
  if (trust !== null) options.ca = trust.toPem();
  if (revocationLists.length > 0) options.crl = revocationLists;
  try {
    const context = process.getBuiltinModule('node:tls').createSecureContext(options);
    return { settings, options, context, identity, trust };
  } catch (cause) {
    const text = `Cannot use the TLS keys and certificates: ${(cause as Error).message}`;
    throw new BrokerError('TLS_INVALID', text, { cause });
  }
}

function versionRange(protocols: readonly string[]): Pick<SecureContextOptions, 'minVersion' | 'maxVersion'> {
  const names = protocols.flatMap((name) => JAVA_PROTOCOLS.get(name) ?? name);
  const allowed = PROTOCOLS.filter((protocol) => names.includes(protocol));
  const [minVersion] = allowed;
  const maxVersion = allowed.at(-1);
  const unknown = names.find((name) => !PROTOCOLS.some((protocol) => protocol === name));
  if (unknown !== undefined || minVersion === undefined || maxVersion === undefined) {
    const text =
      `ssl.enabled.protocols contains ${unknown ?? 'no usable protocol'}; supported protocols are ` +
      `${PROTOCOLS.join(', ')}`;
    throw new BrokerError('TLS_INVALID', text);
  }
  return { minVersion, maxVersion };
}

/**
 * Rejects a new listener certificate that changes the subject or drops a SAN, unless the settings allow it.
 */
function checkIdentityChange(before: LoadedContext<TlsSettings>, after: LoadedContext<TlsSettings>): void {
  const [old] = before.identity?.chain ?? [];
  const [next] = after.identity?.chain ?? [];
  const { allowedChanges } = after.settings as Partial<TlsServerSettings>;
  // A client that does not share its stores with a listener may change its certificate freely.
  if (old === undefined || allowedChanges === undefined) return;
  if (next === undefined) throw new BrokerError('TLS_INVALID', 'A TLS listener requires a keystore');
  if (!allowedChanges.subject && old.subject !== next.subject) {
    const text = `The certificate subject changed from ${subjectLine(old)} to ${subjectLine(next)}`;
    throw new BrokerError('TLS_INVALID', `${text}; set ssl.allow.dn.changes=true to allow this`);
  }
  const names = subjectAltNames(next);
  const missingNames = [...subjectAltNames(old)].filter((name) => !names.has(name));
  if (!allowedChanges.names && missingNames.length > 0) {
    const text = `The new certificate is missing ${missingNames.join(', ')}`;
    throw new BrokerError('TLS_INVALID', `${text}; set ssl.allow.san.changes=true to allow this`);
  }
}

/** Checks that the old and new stores trust each other, because other nodes still use the old ones. */
function checkMutualTrust(before: LoadedContext<TlsSettings>, after: LoadedContext<TlsSettings>): void {
  const accepts = (
    { trust }: LoadedContext<TlsSettings>,
    { identity }: LoadedContext<TlsSettings>,
  ): boolean => trust === null || identity === null || trust.trustsChain(identity.chain);
  // If the current truststore does not trust this node's own certificate, it says nothing about the peers.
  if (!accepts(before, before)) return;
  if (!accepts(before, after))
    throw new BrokerError(
      'TLS_INVALID',
      'The truststore does not trust the new certificate; add its CA on all nodes first',
    );
  if (!accepts(after, before))
    throw new BrokerError(
      'TLS_INVALID',
      'The new truststore does not trust the current certificate of this node',
    );
}

function subjectAltNames({ subjectAltName }: X509Certificate): Set<string> {
  return new Set((subjectAltName ?? '').split(', ').filter((name) => name !== ''));
}

/** Returns a fingerprint that changes when a store file is modified or replaced. */
function storeFingerprint({ keyStore, trustStore }: TlsSettings): string {
  return [keyStore?.path, trustStore?.path].map((path) => (path ? fileFingerprint(path) : '')).join(' ');
}

function fileFingerprint(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino}-${size}-${mtimeMs}`;
  } catch (error) {
    // The error is reported when the file is loaded.
    return String((error as NodeJS.ErrnoException).code);
  }
}
