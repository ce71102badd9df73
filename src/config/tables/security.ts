import { boolean, double, int, javaClass, list, long, password, short, string } from '../definition.ts';
import { atLeast, between, oneOf, oneOfIgnoringCase } from '../validation/value-rules.ts';

/** Configs for TLS, SASL, principals and delegation tokens. */
export const securityConfigs = {
  'connections.max.reauth.ms': long({
    default: 0,
    importance: 'MEDIUM',
    doc: 'Maximum lifetime of a SASL session before the client must reauthenticate; 0 disables reauthentication.',
  }),
  'delegation.token.expiry.check.interval.ms': long({
    default: 3_600_000,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Interval between checks for expired delegation tokens.',
  }),
  'delegation.token.expiry.time.ms': long({
    default: 86_400_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Time that a delegation token is valid before it must be renewed.',
  }),
  'delegation.token.max.lifetime.ms': long({
    default: 604_800_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum lifetime of a delegation token, after which it cannot be renewed.',
  }),
  'delegation.token.secret.key': password({
    importance: 'MEDIUM',
    doc:
      'Secret key for signing delegation tokens, which must be the same on all nodes. If unset, tokens ' +
      'are disabled.',
  }),
  'principal.builder.class': javaClass({
    default: 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Java class that derives the principal of an authenticated connection.',
  }),
  'sasl.client.callback.handler.class': javaClass({
    default: null,
    importance: 'MEDIUM',
    doc: 'Java class that handles SASL callbacks when this node is the client.',
  }),
  'sasl.enabled.mechanisms': list({
    default: 'GSSAPI',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'SASL mechanisms that clients may use.',
  }),
  'sasl.jaas.config': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Login module configuration of a listener, in JAAS syntax.',
  }),
  'sasl.kerberos.kinit.cmd': string({
    default: '/usr/bin/kinit',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Path of the kinit command.',
  }),
  'sasl.kerberos.min.time.before.relogin': long({
    default: 60_000,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Minimum time between Kerberos logins while the ticket is valid.',
  }),
  'sasl.kerberos.principal.to.local.rules': list({
    default: 'DEFAULT',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Rules that map Kerberos principals to short user names.',
  }),
  'sasl.kerberos.service.name': string({
    default: null,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Kerberos service name of the brokers. If unset, the JAAS option serviceName, or else kafka.',
  }),
  'sasl.kerberos.ticket.renew.jitter': double({
    default: 0.05,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Random jitter added to the ticket renewal time, as a fraction.',
  }),
  'sasl.kerberos.ticket.renew.window.factor': double({
    default: 0.8,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: "Fraction of a ticket's lifetime after which it is renewed.",
  }),
  'sasl.login.callback.handler.class': javaClass({
    default: null,
    importance: 'MEDIUM',
    doc: "Selects one of Kafka's OAuth login handlers.",
  }),
  'sasl.login.class': javaClass({
    default: null,
    importance: 'MEDIUM',
    doc: 'Java class that performs the SASL login.',
  }),
  'sasl.login.connect.timeout.ms': int({
    default: null,
    importance: 'LOW',
    doc: 'Timeout for connecting to the identity provider.',
  }),
  'sasl.login.read.timeout.ms': int({
    default: null,
    importance: 'LOW',
    doc: 'Timeout for reading a response from the identity provider.',
  }),
  'sasl.login.refresh.buffer.seconds': short({
    default: 300,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Minimum remaining lifetime of a token at the time it is refreshed.',
  }),
  'sasl.login.refresh.min.period.seconds': short({
    default: 60,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Minimum time between token refreshes.',
  }),
  'sasl.login.refresh.window.factor': double({
    default: 0.8,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: "Fraction of a token's lifetime after which it is refreshed.",
  }),
  'sasl.login.refresh.window.jitter': double({
    default: 0.05,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Random jitter added to the token refresh time, as a fraction.',
  }),
  'sasl.login.retry.backoff.max.ms': long({
    default: 10_000,
    importance: 'LOW',
    doc: 'Total time for which a failed token request to the identity provider is retried.',
  }),
  'sasl.login.retry.backoff.ms': long({
    default: 100,
    importance: 'LOW',
    doc: 'Initial backoff between login attempts to the identity provider.',
  }),
  'sasl.mechanism.inter.broker.protocol': string({
    default: 'GSSAPI',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'SASL mechanism for inter-broker connections.',
  }),
  'sasl.oauthbearer.allow.unverified.audience': boolean({
    default: false,
    importance: 'MEDIUM',
    doc: 'Whether sasl.oauthbearer.expected.audience may be unset, so that tokens for any audience are accepted.',
  }),
  'sasl.oauthbearer.allow.unverified.issuer': boolean({
    default: false,
    importance: 'MEDIUM',
    doc: 'Whether sasl.oauthbearer.expected.issuer may be unset, so that tokens of any issuer are accepted.',
  }),
  'sasl.oauthbearer.assertion.algorithm': string({
    default: 'RS256',
    rule: oneOfIgnoringCase('ES256', 'RS256'),
    importance: 'MEDIUM',
    doc: 'Algorithm used to sign client assertions.',
  }),
  'sasl.oauthbearer.assertion.claim.aud': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'Audience claim of client assertions.',
  }),
  'sasl.oauthbearer.assertion.claim.exp.seconds': int({
    default: 300,
    rule: between(0, 86400),
    importance: 'LOW',
    doc: 'Lifetime of a client assertion.',
  }),
  'sasl.oauthbearer.assertion.claim.iss': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'Issuer claim of client assertions.',
  }),
  'sasl.oauthbearer.assertion.claim.jti.include': boolean({
    default: false,
    importance: 'MEDIUM',
    doc: 'Whether client assertions include a unique id (jti) claim.',
  }),
  'sasl.oauthbearer.assertion.claim.nbf.seconds': int({
    default: 60,
    rule: between(0, 3600),
    importance: 'LOW',
    doc: 'Time by which the not-before (nbf) claim of a client assertion is backdated.',
  }),
  'sasl.oauthbearer.assertion.claim.sub': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'Subject claim of client assertions.',
  }),
  'sasl.oauthbearer.assertion.file': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'File that contains a pre-generated client assertion.',
  }),
  'sasl.oauthbearer.assertion.private.key.file': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'File that contains the private key for signing client assertions.',
  }),
  'sasl.oauthbearer.assertion.private.key.passphrase': password({
    importance: 'MEDIUM',
    doc: 'Passphrase of the private key for signing client assertions.',
  }),
  'sasl.oauthbearer.assertion.template.file': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'File with additional headers and claims for client assertions.',
  }),
  'sasl.oauthbearer.client.credentials.client.id': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'Client id for the OAuth client credentials grant.',
  }),
  'sasl.oauthbearer.client.credentials.client.secret': password({
    importance: 'MEDIUM',
    doc: 'Client secret for the OAuth client credentials grant.',
  }),
  'sasl.oauthbearer.clock.skew.seconds': int({
    default: 30,
    importance: 'LOW',
    doc: 'Clock skew tolerated when validating a token.',
  }),
  'sasl.oauthbearer.expected.audience': list({
    default: '',
    importance: 'HIGH',
    doc: 'Accepted audiences; a token must name at least one of them. Required with a JWKS endpoint.',
  }),
  'sasl.oauthbearer.expected.issuer': string({
    default: null,
    importance: 'HIGH',
    doc: 'Issuer that a token must name. Required with a JWKS endpoint.',
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long({
    default: 3_600_000,
    importance: 'LOW',
    doc: "Interval at which the identity provider's public keys (JWKS) are refreshed.",
  }),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': long({
    default: 10_000,
    importance: 'LOW',
    doc: 'Total time for which a failed JWKS request is retried.',
  }),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': long({
    default: 100,
    importance: 'LOW',
    doc: 'Initial backoff between attempts to fetch the JWKS.',
  }),
  'sasl.oauthbearer.jwks.endpoint.url': string({
    default: null,
    importance: 'MEDIUM',
    doc: "URL of the identity provider's public keys (JWKS).",
  }),
  'sasl.oauthbearer.jwt.retriever.class': javaClass({
    default: 'org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever',
    importance: 'MEDIUM',
    doc: "Selects one of Kafka's token retrievers.",
  }),
  'sasl.oauthbearer.jwt.validator.class': javaClass({
    default: 'org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator',
    importance: 'MEDIUM',
    doc: "Must be Kafka's default or broker validator.",
  }),
  'sasl.oauthbearer.scope': string({
    default: null,
    importance: 'MEDIUM',
    doc: 'Scope to request with a token.',
  }),
  'sasl.oauthbearer.scope.claim.name': string({
    default: 'scope',
    importance: 'LOW',
    doc: 'Name of the claim that holds the scope.',
  }),
  'sasl.oauthbearer.sub.claim.name': string({
    default: 'sub',
    importance: 'LOW',
    doc: 'Name of the claim that holds the subject.',
  }),
  'sasl.oauthbearer.token.endpoint.url': string({
    default: null,
    importance: 'MEDIUM',
    doc: "URL of the identity provider's token endpoint.",
  }),
  'sasl.server.callback.handler.class': javaClass({
    default: null,
    importance: 'MEDIUM',
    doc: "Selects one of Kafka's handlers; custom classes are not loaded.",
  }),
  'sasl.server.max.receive.size': int({
    default: 524_288,
    importance: 'MEDIUM',
    doc: 'Maximum size of a request before and during SASL authentication.',
  }),
  'security.providers': string({
    default: null,
    importance: 'LOW',
    doc: 'Java security providers to load.',
  }),
  'ssl.allow.dn.changes': boolean({
    default: false,
    importance: 'LOW',
    doc: 'Whether a dynamically updated certificate may have a different distinguished name.',
  }),
  'ssl.allow.san.changes': boolean({
    default: false,
    importance: 'LOW',
    doc: 'Whether a dynamically updated certificate may have different subject alternative names.',
  }),
  'ssl.cipher.suites': list({
    default: '',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Enabled cipher suites; if empty, the system defaults are used.',
  }),
  'ssl.client.auth': string({
    default: 'none',
    rule: oneOf('required', 'requested', 'none'),
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Whether a client certificate is required, requested or not used.',
  }),
  'ssl.enabled.protocols': list({
    default: 'TLSv1.2,TLSv1.3',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Enabled TLS versions.',
  }),
  'ssl.endpoint.identification.algorithm': string({
    default: 'https',
    importance: 'LOW',
    updateMode: 'per-broker',
    doc: 'Algorithm for verifying the host name in a server certificate; an empty value disables verification.',
  }),
  'ssl.engine.factory.class': javaClass({
    default: null,
    importance: 'LOW',
    updateMode: 'per-broker',
    doc: 'Java class that creates TLS engines.',
  }),
  'ssl.key.password': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Password of the private key.',
  }),
  'ssl.keymanager.algorithm': string({
    default: 'SunX509',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Algorithm of the Java key manager.',
  }),
  'ssl.keystore.certificate.chain': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Certificate chain of this node in PEM format.',
  }),
  'ssl.keystore.key': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Private key of this node in PEM format.',
  }),
  'ssl.keystore.location': string({
    default: null,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: "Path of the keystore that holds this node's private key and certificate chain.",
  }),
  'ssl.keystore.password': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Password of the keystore.',
  }),
  'ssl.keystore.type': string({
    default: 'JKS',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Keystore format: JKS, PKCS12 or PEM.',
  }),
  'ssl.principal.mapping.rules': string({
    default: 'DEFAULT',
    importance: 'LOW',
    doc: 'Rules that map distinguished names to short user names.',
  }),
  'ssl.protocol': string({
    default: 'TLSv1.3',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Preferred TLS version.',
  }),
  'ssl.provider': string({
    default: null,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Java security provider for TLS.',
  }),
  'ssl.secure.random.implementation': string({
    default: null,
    importance: 'LOW',
    updateMode: 'per-broker',
    doc: 'Java SecureRandom implementation for TLS.',
  }),
  'ssl.trustmanager.algorithm': string({
    default: 'PKIX',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Algorithm of the Java trust manager.',
  }),
  'ssl.truststore.certificates': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Trusted certificates in PEM format.',
  }),
  'ssl.truststore.location': string({
    default: null,
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Path of the truststore. Without one, the public CAs that Node.js includes are trusted.',
  }),
  'ssl.truststore.password': password({
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Password of the truststore.',
  }),
  'ssl.truststore.type': string({
    default: 'JKS',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Truststore format: JKS, PKCS12 or PEM.',
  }),
};
