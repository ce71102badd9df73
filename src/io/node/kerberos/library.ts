/** Calls MIT Kerberos through the addon, and translates its errors. */
import { javaSystemProperties } from '../../../base/java-properties.ts';
import { KerberosError, type KerberosFailure } from '../../kerberos.ts';
import { providerSources } from '../../process/provider-sources.ts';
import type { KerberosBinding, KerberosRequest, KerberosResult } from '../addon/binding.ts';
import { loadAddon } from '../addon/loader.ts';
import { errorName } from '../addon/system-error.ts';

/** `MAX_KERBEROS_TEXT_BYTES` in the addon, which includes the terminator. */
const MAX_TEXT_BYTES = 4096;
/** The library's error codes are offsets from this number. Those below 128 are defined by RFC 4120. */
const ERROR_BASE = -1_765_328_384;
const FAILURES: ReadonlyMap<number, KerberosFailure> = new Map([
  [7, 'unknown-service'], // KDC_ERR_S_PRINCIPAL_UNKNOWN
  [21, 'transient'], // KDC_ERR_CLIENT_NOTYET
  [24, 'wrong-key'], // KDC_ERR_PREAUTH_FAILED
  [29, 'transient'], // KDC_ERR_SVC_UNAVAILABLE
  [31, 'wrong-key'], // KRB_AP_ERR_BAD_INTEGRITY
  [33, 'clock-skew'], // KRB_AP_ERR_TKT_NYV
  [34, 'transient'], // KRB_AP_ERR_REPEAT
  [35, 'wrong-key'], // KRB_AP_ERR_NOT_US
  [37, 'clock-skew'], // KRB_AP_ERR_SKEW
  [44, 'wrong-key'], // KRB_AP_ERR_BADKEYVER
  [45, 'wrong-key'], // KRB_AP_ERR_NOKEY
  [148, 'clock-skew'], // KRB5_KDCREP_SKEW
  [156, 'transient'], // KRB5_KDC_UNREACH
  [220, 'transient'], // KRB5_REALM_CANT_RESOLVE
]);
/** The library reports system errors by their errno. These say nothing about the peer's credentials. */
const LOCAL_ERRORS = /^E(NOSPC|DQUOT|FBIG|IO|ROFS|MFILE|NFILE|NOMEM)$/;
/** An acceptor opens only its own files, its keytab and its replay cache, and both were usable at startup. */
const ACCEPTOR_ERRORS = /^E(NOENT|NOTDIR|ACCES|PERM)$/;
const HINTS: Partial<Record<KerberosFailure, string>> = {
  'clock-skew': '; check for clock skew between the client, the broker and the KDC',
  'wrong-key': '; the keytab may be wrong or outdated',
};

let loaded: KerberosBinding | undefined;

/** @throws KerberosError */
export function loadLibrary(): KerberosBinding {
  if (loaded !== undefined) return loaded;
  const { binding, reason } = loadAddon();
  if (binding === null) throw new KerberosError('other', `Kerberos requires the native addon: ${reason}`);
  configureEnvironment();
  const problem = binding.kerberosLoad();
  if (problem !== '')
    throw new KerberosError(
      'other',
      `cannot load the MIT Kerberos library (${problem}); install libgssapi-krb5-2 or krb5-libs`,
    );
  loaded = binding;
  return binding;
}

/**
 * Runs an operation on its own thread, which does not keep the process alive.
 * @param action completes "cannot ..." in an error message
 */
export async function callLibrary(action: string, request: KerberosRequest): Promise<KerberosResult> {
  checkRequest(request);
  const { promise, resolve } = Promise.withResolvers<KerberosResult>();
  const status = loadLibrary().kerberosStart(request, resolve);
  if (status < 0) throw new KerberosError('transient', `cannot ${action}: ${errorName(status)}`);
  return checkResult(action, request, await promise);
}

/** For operations that only read local files. */
export function callLibrarySync(action: string, request: KerberosRequest): KerberosResult {
  checkRequest(request);
  return checkResult(action, request, loadLibrary().kerberosRun(request));
}

/** Without a replay cache, the library rejects every ticket. Requires a loaded library. */
export function checkReplayCache(): void {
  const { environment: env, isWritable } = providerSources();
  if (env['KRB5RCACHENAME'] !== undefined || env['KRB5RCACHETYPE'] === 'none') return;
  const directory = env['KRB5RCACHEDIR'] ?? env['TMPDIR'] ?? '/var/tmp';
  if (!isWritable(directory))
    throw new KerberosError(
      'other',
      `the replay cache directory ${directory} is not writable; set KRB5RCACHEDIR to one that is`,
    );
}

/** The library is configured through the environment, of which a worker thread has only a copy. */
function configureEnvironment(): void {
  const { env } = process;
  const { kindOf, isWritable } = providerSources();
  const { isMainThread } = process.getBuiltinModule('node:worker_threads');
  const path = javaSystemProperties(env).get('java.security.krb5.conf');
  if (path) {
    if (kindOf(path) === 'missing')
      throw new KerberosError('other', `${path} (java.security.krb5.conf in KAFKA_OPTS) does not exist`);
    if (!isMainThread && path !== (env['KRB5_CONFIG'] ?? '/etc/krb5.conf'))
      throw new KerberosError(
        'other',
        `a worker thread cannot apply java.security.krb5.conf; start the process with KRB5_CONFIG=${path}`,
      );
    env['KRB5_CONFIG'] = path;
  }
  // The replay cache defaults to /var/tmp, which a container with a read-only root rarely mounts.
  if (isMainThread && env['TMPDIR'] === undefined && !isWritable('/var/tmp')) env['KRB5RCACHEDIR'] ??= '/tmp';
}

function checkRequest(request: KerberosRequest): void {
  for (const [name, value] of Object.entries(request))
    if (typeof value === 'string' && (value.includes('\0') || Buffer.byteLength(value) >= MAX_TEXT_BYTES))
      throw new KerberosError('other', `the Kerberos ${name} name is too long or contains a NUL character`);
}

function checkResult(action: string, { operation }: KerberosRequest, result: KerberosResult): KerberosResult {
  if (result.error === '') return result;
  const errno = result.code > 0 ? errorName(-result.code) : '';
  if (operation === 'accept' && (LOCAL_ERRORS.test(errno) || ACCEPTOR_ERRORS.test(errno)))
    throw new KerberosError(
      'transient',
      `cannot ${action}: ${result.error}; check the keytab and the replay cache`,
    );
  if (LOCAL_ERRORS.test(errno)) throw new KerberosError('transient', `cannot ${action}: ${result.error}`);
  const failure = FAILURES.get(result.code - ERROR_BASE) ?? 'other';
  throw new KerberosError(failure, `cannot ${action}: ${result.error}${HINTS[failure] ?? ''}`);
}
