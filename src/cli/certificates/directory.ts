import { join, resolve } from 'node:path';
import { BrokerError } from '../../base/broker-error.ts';
import { isAddress } from '../../config/open-listeners.ts';
import { formatProperties, parseProperties } from '../../config/properties.ts';
import { workingDirectory } from '../../io/node/process.ts';
import {
  type CertificateRequest,
  type KeyPair,
  makeAuthority,
  makeCertificate,
} from '../../io/node/tls/authority.ts';
import { readTrusted } from '../../io/node/tls/key-stores.ts';
import { listUserFiles, readUserFile, writeUserFile } from '../../io/node/user-files.ts';
import { UsageError } from '../command-options.ts';

const AUTHORITY = 'ca';
const AUTHORITY_NAME = 'Odradek development authority';
const NAME = /^[A-Za-z0-9_][A-Za-z0-9._-]{0,62}$/;
/** Validity periods of automatically generated certificates. */
const DAYS = { certificate: 365, authority: 3650 } as const;
/** Certificates that expire within this period are renewed. */
const RENEWAL_MS = 30 * 86_400_000;

const SERVERS = 'bootstrap.servers';

type Certificate = ReturnType<typeof readTrusted>[number];

/** Conditions that a certificate must meet to be reused. */
export interface Validity {
  /** Host names and IP addresses that the certificate must cover. */
  readonly hosts: readonly string[];
  /** Current time in milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/**
 * A directory of development certificates, readable only by its owner. It contains `ca.crt`, `ca.key` and,
 * for each name, `NAME.pem` (key and certificate) and the client configs `NAME.properties` and
 * `NAME.librdkafka`.
 */
export class CertificateDirectory {
  /** Absolute path. */
  readonly path: string;

  constructor(path: string) {
    this.path = resolve(workingDirectory(), path);
  }

  /**
   * Issues certificates, creating the CA first if necessary.
   * @throws UsageError if a name is invalid, or already exists and `overwrite` is false
   * @throws BrokerError if a file cannot be read or written
   */
  make(
    names: readonly string[],
    { hosts, days, replaces }: { hosts: readonly string[]; days: number; replaces: boolean },
  ): void {
    for (const name of names) {
      if (!NAME.test(name) || name === AUTHORITY)
        throw new UsageError(
          `invalid certificate name "${name}": use up to 63 letters, digits, ".", "_" and "-", starting ` +
            'with a letter, digit or "_" ("ca" is reserved)',
        );
      if (!replaces && this.#read(this.pemOf(name)) !== null)
        throw new UsageError(`${this.pemOf(name)} already exists; use --force to overwrite it`);
    }
    const authority = this.#authority() ?? this.#makeAuthority(days);
    const servers = this.#servers();
    for (const name of names) {
      this.#make(name, { hosts, days }, authority);
      this.#writeProperties(name, servers);
    }
  }

  /**
   * Issues any missing certificates. Also renews development certificates that expire soon, do not cover all
   * of `hosts`, or were signed by a previous development CA. Certificates from other CAs are left untouched.
   * @throws BrokerError if a file cannot be read or written
   */
  provide(names: readonly string[], validity: Validity): void {
    const found = this.#authority();
    const root = found === null ? null : certificateIn(found.certificate);
    const isOver = root === null || endsSoon(root, validity);
    const authority = found === null || isOver ? this.#makeAuthority(DAYS.authority) : found;
    const missing = names.filter((name) => this.#read(this.pemOf(name)) === null);
    const due = this.#own().filter(({ certificate }) => isDue(certificate, authority, validity));
    for (const name of [...missing, ...due.map((one) => one.name)])
      this.#make(name, { hosts: validity.hosts, days: DAYS.certificate }, authority);
  }

  /** Writes `servers`, a comma-separated list, to every client config file as `bootstrap.servers`. */
  tellServers(servers: string): void {
    for (const { name } of this.#own()) this.#writeProperties(name, servers);
  }

  /** Returns the keystore and truststore settings for the named certificate. */
  settings(name: string): Record<string, string> {
    return {
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': this.pemOf(name),
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': this.authorityFile,
    };
  }

  /** Path of the config file for `--command-config` and Java clients. */
  propertiesOf(name: string): string {
    return join(this.path, `${name}.properties`);
  }

  /** Path of the config file for librdkafka-based clients. */
  librdkafkaOf(name: string): string {
    return join(this.path, `${name}.librdkafka`);
  }

  /** Path of the PEM file with the private key and certificate. */
  pemOf(name: string): string {
    return join(this.path, `${name}.pem`);
  }

  /** Path of the CA certificate. */
  get authorityFile(): string {
    return join(this.path, `${AUTHORITY}.crt`);
  }

  get #authorityKeyFile(): string {
    return join(this.path, `${AUTHORITY}.key`);
  }

  /** Returns null if the CA has not been created yet. */
  #authority(): KeyPair | null {
    const [key, certificate] = [this.#read(this.#authorityKeyFile), this.#read(this.authorityFile)];
    return key === null || certificate === null ? null : { key, certificate };
  }

  #makeAuthority(days: number): KeyPair {
    const made = makeAuthority(AUTHORITY_NAME, days);
    this.#write(this.#authorityKeyFile, made.key);
    this.#write(this.authorityFile, made.certificate);
    return made;
  }

  #make(name: string, request: Omit<CertificateRequest, 'name'>, authority: KeyPair): void {
    const { key, certificate } = makeCertificate({ name, ...request }, authority);
    this.#write(this.pemOf(name), key + certificate);
  }

  /** Lists the certificates issued by a development CA. */
  #own(): { readonly name: string; readonly certificate: Certificate }[] {
    return listUserFiles(this.path).flatMap((file) => {
      const name = /^(.+)\.pem$/.exec(file)?.[1];
      const certificate = name === undefined ? null : certificateIn(this.#read(this.pemOf(name)) ?? '');
      if (name === undefined || certificate?.issuer !== `CN=${AUTHORITY_NAME}`) return [];
      return [{ name, certificate }];
    });
  }

  /** Returns `bootstrap.servers` from the existing client config files, or null if it is not set. */
  #servers(): string | null {
    for (const { name } of this.#own()) {
      const path = this.propertiesOf(name);
      const found = parseProperties(this.#read(path) ?? '', path).find(({ key }) => key === SERVERS);
      if (found !== undefined) return found.value;
    }
    return null;
  }

  #writeProperties(name: string, servers: string | null): void {
    const first = servers === null ? {} : { [SERVERS]: servers };
    const properties = { ...first, 'security.protocol': 'SSL', ...this.settings(name) };
    this.#write(this.propertiesOf(name), formatProperties(Object.entries(properties)));
    const librdkafka = {
      ...first,
      'security.protocol': 'ssl',
      'ssl.ca.location': this.authorityFile,
      'ssl.certificate.location': this.pemOf(name),
      'ssl.key.location': this.pemOf(name),
    };
    // librdkafka's config parser does not support escape sequences.
    const lines = Object.entries(librdkafka).map(([key, value]) => `${key}=${value}\n`);
    this.#write(this.librdkafkaOf(name), lines.join(''));
  }

  #read(path: string): string | null {
    try {
      return readUserFile(path)?.toString('latin1') ?? null;
    } catch (cause) {
      throw new BrokerError('FILE_UNREADABLE', `Cannot read ${path}`, { cause });
    }
  }

  #write(path: string, content: string): void {
    try {
      writeUserFile(path, content);
    } catch (cause) {
      throw new BrokerError('FILE_UNWRITABLE', `Cannot write ${path}`, { cause });
    }
  }
}

/** Parses the first certificate in a PEM string. Returns null if it is missing or malformed. */
function certificateIn(certificates: string): Certificate | null {
  try {
    return readTrusted({ type: 'PEM', path: null, password: null, certificates })[0] ?? null;
  } catch (error) {
    if (error instanceof BrokerError) return null;
    throw error;
  }
}

function endsSoon({ validTo }: Certificate, { nowMs }: Validity): boolean {
  return Date.parse(validTo) < nowMs + RENEWAL_MS;
}

function isDue(certificate: Certificate, authority: KeyPair, validity: Validity): boolean {
  const issuer = certificateIn(authority.certificate);
  const isFor = (host: string) =>
    (isAddress(host) ? certificate.checkIP(host) : certificate.checkHost(host)) !== undefined;
  return (
    issuer?.publicKey === undefined ||
    !certificate.verify(issuer.publicKey) ||
    endsSoon(certificate, validity) ||
    !validity.hosts.every(isFor)
  );
}
