/** TLS as the network takes it: of a listener, and of connections to others. */
import type { EventFields } from '../base/logger.ts';

/**
 * Keys and certificates: in a file, or as PEM texts in place. The settings that messages name are those of
 * Apache Kafka, which nodes and clients have alike.
 */
export interface TlsStore {
  /** `ssl.keystore.type` or `ssl.truststore.type` in capitals. */
  readonly type: string;
  /** Path of the file; null where the texts are given. */
  readonly path: string | null;
  /** Password of the file; null without. */
  readonly password: string | null;
  /** Certificates in PEM, that of the key first; revocation lists may be beside trusted ones. */
  readonly certificates: string | null;
}

/** A store that has a private key too. */
export interface TlsKeyStore extends TlsStore {
  /** The private key in PEM. */
  readonly key: string | null;
  /** Password of the private key, where it has one of its own. */
  readonly keyPassword: string | null;
}

/** What both sides of a connection choose. */
export interface TlsSettings {
  readonly keyStore: TlsKeyStore | null;
  /** Whom it trusts; null for the authorities that Node trusts. */
  readonly trustStore: TlsStore | null;
  /** Allowed versions, such as `TLSv1.3`; at least one. */
  readonly protocols: readonly string[];
  /** Allowed cipher suites by their names in Java or OpenSSL; Node's choice when empty. */
  readonly cipherSuites: readonly string[];
}

/** The settings of a listener. */
export interface TlsServerSettings extends TlsSettings {
  /** `ssl.client.auth`: whether clients show a certificate. */
  readonly clientAuth: 'none' | 'requested' | 'required';
  /** Whether a renewed certificate may have another subject, and lack names that the former one had. */
  readonly mayChange: { readonly subject: boolean; readonly names: boolean };
}

/** The settings of connections to others. */
export interface TlsClientSettings extends TlsSettings {
  /** True if the certificate must be for the host that is connected to. */
  readonly checksHostName: boolean;
}

/** What a side tells of its work: one line each, with details. */
export type TlsReport = (level: 'info' | 'warn', message: string, details: EventFields) => void;

/**
 * Returns why a running side cannot switch to these settings, or null if it can.
 * @param isBetweenNodes nodes use the same stores on both ends, so the old and new ones must trust each other
 */
export type TlsValidator<Settings> = (next: Settings, isBetweenNodes: boolean) => string | null;

/** The source of one side's settings. */
export interface TlsSide<Settings extends TlsSettings> {
  /** What holds now: the same object as long as nothing changes. */
  settings(): Settings;
  readonly report: TlsReport;
  /** Settings to try in order if the first `settings()` cannot be loaded. */
  fallbacks?(): readonly Settings[];
  /** Receives the validator for later changes once the stores are loaded. */
  onLoaded?(validate: TlsValidator<Settings>): void;
}

/** What a listener shows its peers and asks of them. */
export interface TlsServer extends TlsSide<TlsServerSettings> {
  readonly side: 'server';
}

/** Whom an outgoing connection trusts, and what it shows. */
export interface TlsClient extends TlsSide<TlsClientSettings> {
  readonly side: 'client';
}
