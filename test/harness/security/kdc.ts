import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { toolOrSkip } from '../environment.ts';
import { run } from '../run.ts';
import { freePort, temporaryDirectory } from '../temporary.ts';
import { eventually } from '../wait.ts';

export const KRB5_MODULE = 'com.sun.security.auth.module.Krb5LoginModule required';
export const BROKER_PRINCIPAL = 'kafka/localhost';

const WAIT = { timeoutMs: 30_000, intervalMs: 20 };

interface KdcOptions {
  readonly ticketSeconds?: number;
  /** Expired tickets are also accepted for this long. */
  readonly clockSkewSeconds?: number;
}

/**
 * MIT's KDC on loopback, for the realm TEST with the principals `kafka/localhost` and `anna`. Until the test
 * ends, the environment points this process and its children to it.
 */
export class Kdc {
  readonly #directory: string;
  #child: ChildProcess | null = null;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async startOrSkip(t: TestContext, options: KdcOptions = {}): Promise<Kdc | null> {
    if (toolOrSkip(t, 'krb5kdc') === null || toolOrSkip(t, 'kadmin.local') === null) return null;
    const { path, remove } = temporaryDirectory('kdc');
    const kdc = new Kdc(path);
    const config = kdc.write('krb5.conf', krb5Conf(path, await freePort(), options));
    setEnvironment(t, {
      KRB5_CONFIG: config,
      // The KDC also reads krb5.conf.
      KRB5_KDC_PROFILE: kdc.write('kdc.conf', ''),
      KRB5CCNAME: kdc.path('default.cache'),
      KRB5RCACHEDIR: path,
      JAVA_TOOL_OPTIONS: `-Djava.security.krb5.conf=${config}`,
    });
    t.after(async () => {
      await kdc.stop();
      remove();
    });
    await run('kdb5_util', ['create', '-s', '-P', 'master'], WAIT);
    for (const principal of [BROKER_PRINCIPAL, 'anna']) await kdc.addPrincipal(principal);
    await kdc.start();
    return kdc;
  }

  async start(env: Readonly<Record<string, string>> = {}): Promise<void> {
    this.write('kdc.log', '');
    this.#child = spawn('krb5kdc', ['-n'], { stdio: 'ignore', env: { ...process.env, ...env } });
    await eventually('the KDC listens', () => this.#log().includes('commencing operation'), WAIT);
  }

  async stop(): Promise<void> {
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit');
    this.#child = null;
  }

  /** The KDC keeps its sockets open, but stops responding. */
  freeze(): void {
    this.#child?.kill('SIGSTOP');
  }

  async addPrincipal(principal: string): Promise<void> {
    await run('kadmin.local', ['addprinc', '-randkey', '+requires_preauth', principal], WAIT);
    await this.rotateKey(principal);
  }

  /** Replaces the principal's key, and adds the new one to a keytab. */
  async rotateKey(principal: string, keytab = this.keytab(principal)): Promise<void> {
    await run('kadmin.local', ['ktadd', '-k', keytab, principal], WAIT);
  }

  async kinit(principal: string, cache = this.path('default.cache')): Promise<void> {
    await run('kinit', ['-k', '-t', this.keytab(principal), '-c', cache, principal], WAIT);
  }

  /** The number of ticket-granting tickets that the principal has obtained since the KDC started. */
  loginCount(principal: string): number {
    return this.#log().match(new RegExp(`AS_REQ .* ISSUE: .* ${principal}@TEST for`, 'g'))?.length ?? 0;
  }

  keytab(principal: string): string {
    return this.path(`${principal.replace('/', '-')}.keytab`);
  }

  jaas(principal: string, keytab = this.keytab(principal)): string {
    return `${KRB5_MODULE} useKeyTab=true storeKey=true keyTab="${keytab}" principal="${principal}@TEST";`;
  }

  /** Secures both listeners of a `NodeCluster`, which names its broker listener PLAINTEXT. */
  nodeSettings(): Record<string, string> {
    return {
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'PLAINTEXT',
      'sasl.kerberos.service.name': 'kafka',
      'listener.name.plaintext.gssapi.sasl.jaas.config': this.jaas(BROKER_PRINCIPAL),
      'listener.name.controller.gssapi.sasl.jaas.config': this.jaas(BROKER_PRINCIPAL),
    };
  }

  /** Writes the properties of a Java client, and returns their path. */
  clientConfig(principal: string): string {
    return this.write(
      `${principal.replace('/', '-')}.properties`,
      `security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config=${this.jaas(principal)}\n`,
    );
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  /** Returns the file's path. */
  write(name: string, content: string): string {
    writeFileSync(this.path(name), content);
    return this.path(name);
  }

  #log(): string {
    return readFileSync(this.path('kdc.log'), 'utf8');
  }
}

function krb5Conf(directory: string, port: number, options: KdcOptions): string {
  return `[libdefaults]
default_realm = TEST
dns_lookup_kdc = false
dns_canonicalize_hostname = false
qualify_shortname = ""
kdc_timesync = 0
clockskew = ${options.clockSkewSeconds ?? 300}
[realms]
TEST = {
  kdc = 127.0.0.1:${port}
  kdc_listen = 127.0.0.1:${port}
  kdc_tcp_listen = 127.0.0.1:${port}
  database_name = ${directory}/database
  key_stash_file = ${directory}/stash
  max_life = ${options.ticketSeconds ?? 36_000}s
}
[logging]
kdc = FILE:${directory}/kdc.log
`;
}

function setEnvironment(t: TestContext, variables: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(variables)) {
    const previous = process.env[name];
    process.env[name] = value;
    t.after(() => {
      if (previous === undefined) delete process.env[name];
      else process.env[name] = previous;
    });
  }
}
