/** Derives the callers' access to a cluster from Kafka client properties. */
import type { ClusterAccess, ClusterListener } from '../config.ts';

/** In order of preference. */
export const PASSWORD_MECHANISMS: readonly string[] = ['SCRAM-SHA-512', 'SCRAM-SHA-256', 'PLAIN'];
const KEY_PROPERTY = /^ssl\.key(store)?\./;

/** Removes the SASL credentials and the client certificate. */
export function withoutIdentity(listener: ClusterListener): ClusterListener {
  return filterProperties(listener, (name) => !name.startsWith('sasl.') && !KEY_PROPERTY.test(name));
}

/**
 * Users sign in whenever the properties describe an authenticated client, so the operator's own principal is
 * never shared with them.
 */
export function accessFromProperties(listener: ClusterListener): ClusterAccess {
  const { properties } = listener;
  const protocol = properties.get('security.protocol')?.trim().toUpperCase() ?? '';
  if (protocol.startsWith('SASL_')) {
    const mechanism = properties.get('sasl.mechanism')?.trim();
    // The keystore stays because a SASL_SSL listener may require one. The principal comes from SASL.
    const transport = filterProperties(listener, (name) => !name.startsWith('sasl.'));
    // Users cannot sign in with Kerberos, but the listener may accept passwords too.
    const mechanisms = mechanism && mechanism !== 'GSSAPI' ? [mechanism] : PASSWORD_MECHANISMS;
    return { sasl: { ...transport, mechanisms }, ssl: null };
  }
  const hasCertificate = properties.get('ssl.keystore.location') || properties.get('ssl.keystore.key');
  if (protocol === 'SSL' && hasCertificate) return { sasl: null, ssl: withoutIdentity(listener) };
  return { anonymous: withoutIdentity(listener) };
}

/** Returns why no user could sign in, or null. */
export function signInProblem(access: ClusterAccess): string | null {
  if ('anonymous' in access || access.ssl !== null) return null;
  const offered = access.sasl?.mechanisms ?? [];
  const supported = [...PASSWORD_MECHANISMS, 'OAUTHBEARER'];
  if (offered.some((name) => supported.includes(name))) return null;
  return (
    `Users cannot sign in with SASL mechanism ${offered.join(', ')}; the console and the schema registry ` +
    `support ${supported.join(', ')}`
  );
}

function filterProperties(listener: ClusterListener, keep: (name: string) => boolean): ClusterListener {
  return { ...listener, properties: new Map([...listener.properties].filter(([name]) => keep(name))) };
}
