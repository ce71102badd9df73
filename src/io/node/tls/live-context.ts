import type { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import type { SecureContext, SecureContextOptions, SecureVersion } from 'node:tls';
import { BrokerError } from '../../../base/broker-error.ts';
import type { TlsReport, TlsServerSettings, TlsSettings, TlsSide } from '../../tls.ts';
import { cipherList } from './cipher-names.ts';
import { type Identity, readIdentity, readRevocationLists, readTrusted, subjectLine } from './key-stores.ts';
import { TrustAnchors } from './trust-anchors.ts';

/** Minimum interval between checks for changed files. Checks only happen on new connections. */
const LOOK_MS = 1000;

/** Oldest first. OpenSSL only accepts a contiguous range of versions. */
const PROTOCOLS: readonly SecureVersion[] = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];

/** Java-specific protocol names and the versions that they enable. */
const JAVA_PROTOCOLS: ReadonlyMap<string, readonly SecureVersion[]> = new Map([
  ['TLS', ['TLSv1.2', 'TLSv1.3']],
  ['SSLv2Hello', []],
  ['SSLv3', []],
]);

/** TLS settings together with the keys and certificates loaded from them. */
export interface Loaded<Settings extends TlsSettings> {
  readonly settings: Settings;
  readonly options: SecureContextOptions;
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
export class LiveContext<Settings extends TlsSettings> {
  readonly #side: TlsSide<Settings>;
  #loaded: Loaded<Settings>;
  /** The settings of the last load attempt, whether or not it succeeded. */
  #seen: Settings;
  #stamp: string;
  #lookedMs: number;

  /** @throws BrokerError `TLS_INVALID` */
  constructor(side: TlsSide<Settings>) {
    this.#side = side;
    this.#seen = side.settings();
    this.#stamp = stampOf(this.#seen);
    this.#lookedMs = Date.now();
    this.#loaded = this.#loadFirst();
    side.onLoaded?.((next, isBetweenNodes) => this.#validate(next, isBetweenNodes));
    this.#checkDates();
  }

  /** Returns the same object until the settings or files change. */
  get current(): Loaded<Settings> {
    const settings = this.#side.settings();
    const nowMs = Date.now();
    if (settings === this.#seen && Math.abs(nowMs - this.#lookedMs) < LOOK_MS) return this.#loaded;
    this.#lookedMs = nowMs;
    const stamp = stampOf(settings);
    if (settings !== this.#seen || stamp !== this.#stamp) this.#renew(settings, stamp);
    return this.#loaded;
  }

  /** A stored dynamic config cannot be corrected while the node is down, so it must not prevent startup. */
  #loadFirst(): Loaded<Settings> {
    const first = this.#tryLoad(this.#seen);
    if (!(first instanceof BrokerError)) return first;
    for (const settings of this.#side.fallbacks?.() ?? []) {
      const loaded = this.#tryLoad(settings);
      if (loaded instanceof BrokerError) continue;
      this.#side.report(
        'warn',
        'Failed to load the dynamic TLS configuration; using the static configuration',
        { event: 'tls.dynamic_config_invalid', problem: first.message },
      );
      return loaded;
    }
    throw first;
  }

  #tryLoad(settings: Settings): Loaded<Settings> | BrokerError {
    try {
      return load(settings, this.#side.report);
    } catch (error) {
      if (error instanceof BrokerError) return error;
      throw error;
    }
  }

  #validate(settings: Settings, isBetweenNodes: boolean): string | null {
    try {
      const next = load(settings, () => undefined);
      checkSuccessor(this.#loaded, next);
      if (isBetweenNodes) checkMutualTrust(this.#loaded, next);
      return null;
    } catch (error) {
      if (error instanceof BrokerError) return error.message;
      throw error;
    }
  }

  #renew(settings: Settings, stamp: string): void {
    this.#seen = settings;
    this.#stamp = stamp;
    try {
      const next = load(settings, this.#side.report);
      checkSuccessor(this.#loaded, next);
      this.#loaded = next;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      const problem = error.message;
      this.#side.report(
        'warn',
        'Failed to reload the keystore or truststore; keeping the previous certificates',
        { event: 'tls.reload_failed', problem },
      );
      return;
    }
    const [certificate] = this.#loaded.identity?.chain ?? [];
    this.#side.report('info', 'Reloaded TLS keys and certificates', {
      event: 'tls.reloaded',
      subject: subjectLine(certificate),
      validTo: certificate?.validTo ?? '',
    });
    this.#checkDates();
  }

  #checkDates(): void {
    const [certificate] = this.#loaded.identity?.chain ?? [];
    if (certificate === undefined) return;
    const { validFrom, validTo } = certificate;
    const nowMs = Date.now();
    const subject = subjectLine(certificate);
    if (Date.parse(validTo) < nowMs)
      this.#side.report('warn', 'TLS certificate has expired and peers will reject it; renew it', {
        event: 'tls.certificate_expired',
        subject,
        validTo,
      });
    else if (Date.parse(validFrom) > nowMs)
      this.#side.report(
        'warn',
        'TLS certificate is not yet valid and peers will reject it; check the system clock',
        { event: 'tls.certificate_not_yet_valid', subject, validFrom },
      );
  }
}

/** @throws BrokerError `TLS_INVALID` */
function load<Settings extends TlsSettings>(settings: Settings, report: TlsReport): Loaded<Settings> {
  const { keyStore, trustStore, cipherSuites } = settings;
  const identity = keyStore === null ? null : readIdentity(keyStore);
  const options: SecureContextOptions = {
    ...versions(settings.protocols),
    // As in Java, trust every certificate in the truststore, even if its issuer is missing.
    allowPartialTrustChain: true,
  };
  const ciphers = cipherList(cipherSuites, report);
  if (ciphers !== undefined) options.ciphers = ciphers;
  if (identity !== null) {
    options.key = identity.key.export({ type: 'pkcs8', format: 'pem' });
    options.cert = identity.chain.map(String).join('');
  }
  const lists = trustStore === null ? [] : readRevocationLists(trustStore);
  const trust = trustStore === null ? null : new TrustAnchors(readTrusted(trustStore), lists.length > 0);
  if (trust !== null) options.ca = trust.toPem();
  if (lists.length > 0) options.crl = lists;
  try {
    const context = process.getBuiltinModule('node:tls').createSecureContext(options);
    return { settings, options, context, identity, trust };
  } catch (cause) {
    const text = `Cannot use the TLS keys and certificates: ${(cause as Error).message}`;
    throw new BrokerError('TLS_INVALID', text, { cause });
  }
}

function versions(listed: readonly string[]): Pick<SecureContextOptions, 'minVersion' | 'maxVersion'> {
  const names = listed.flatMap((name) => JAVA_PROTOCOLS.get(name) ?? name);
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
function checkSuccessor(before: Loaded<TlsSettings>, after: Loaded<TlsSettings>): void {
  const [old] = before.identity?.chain ?? [];
  const [next] = after.identity?.chain ?? [];
  const { mayChange } = after.settings as Partial<TlsServerSettings>;
  if (old === undefined || mayChange === undefined) return;
  if (next === undefined) throw new BrokerError('TLS_INVALID', 'A TLS listener requires a keystore');
  if (!mayChange.subject && old.subject !== next.subject) {
    const text = `The certificate subject changed from ${subjectLine(old)} to ${subjectLine(next)}`;
    throw new BrokerError('TLS_INVALID', `${text}; set ssl.allow.dn.changes=true to allow this`);
  }
  const names = namesOf(next);
  const lost = [...namesOf(old)].filter((name) => !names.has(name));
  if (!mayChange.names && lost.length > 0) {
    const text = `The new certificate is missing ${lost.join(', ')}`;
    throw new BrokerError('TLS_INVALID', `${text}; set ssl.allow.san.changes=true to allow this`);
  }
}

/** Other nodes still use the old stores, so the old and new ones must trust each other. */
function checkMutualTrust(before: Loaded<TlsSettings>, after: Loaded<TlsSettings>): void {
  const accepts = ({ trust }: Loaded<TlsSettings>, { identity }: Loaded<TlsSettings>): boolean =>
    trust === null || identity === null || trust.anchors(identity.chain);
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

function namesOf({ subjectAltName }: X509Certificate): Set<string> {
  return new Set((subjectAltName ?? '').split(', ').filter((name) => name !== ''));
}

/** Returns a fingerprint that changes when a store file is modified or replaced. */
function stampOf({ keyStore, trustStore }: TlsSettings): string {
  return [keyStore?.path, trustStore?.path].map((path) => (path ? fileStamp(path) : '')).join(' ');
}

function fileStamp(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino}-${size}-${mtimeMs}`;
  } catch (error) {
    // The error is reported when the file is loaded.
    return String((error as NodeJS.ErrnoException).code);
  }
}
