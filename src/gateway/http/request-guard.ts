/** Defenses against requests that another web site makes through a user's browser. */
import { ApiError } from './api-error.ts';

const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'self'",
  "form-action 'self'",
  "frame-ancestors 'none'",
].join('; ');

const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy': CONTENT_SECURITY_POLICY,
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

export function withSecurityHeaders(response: Response): Response {
  for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.headers.set(name, value);
  if (!response.headers.has('cache-control')) response.headers.set('cache-control', 'no-store');
  return response;
}

export class RequestGuard {
  readonly #allowedHosts: ReadonlySet<string>;

  constructor(allowedHosts: readonly string[]) {
    this.#allowedHosts = new Set(allowedHosts.map((host) => host.toLowerCase()));
  }

  /**
   * Prevents DNS rebinding, in which another site's name is made to resolve to this server. That is not
   * possible with an IP address or `localhost`.
   * @throws ApiError 403
   */
  checkHost(request: Request): void {
    const host = URL.parse(`http://${request.headers.get('host') ?? ''}`)?.hostname.replace(/\.$/, '') ?? '';
    if (/^(localhost|.+\.localhost|[\d.]+|\[.+\])$/.test(host)) return;
    if (this.#allowedHosts.has('*') || (host !== '' && this.#allowedHosts.has(host))) return;
    throw new ApiError(
      403,
      'HOST_NOT_ALLOWED',
      `Host "${host}" is not allowed; add it to odradek.gateway.allowed.hosts, or to --allowed-hosts of ` +
        '"odradek console"',
    );
  }

  /**
   * Prevents cross-site request forgery. Browsers identify a request's source in headers that a page cannot
   * set: Sec-Fetch-Site on HTTPS and localhost, and Origin on every request that is not a GET. Other clients
   * send neither.
   * @throws ApiError 403
   */
  checkOrigin({ headers }: Request): void {
    const site = headers.get('sec-fetch-site');
    const origin = headers.get('origin');
    const isAllowed =
      site === null
        ? origin === null || URL.parse(origin)?.host === headers.get('host')?.toLowerCase()
        : site === 'same-origin' || site === 'none';
    if (!isAllowed) throw new ApiError(403, 'CROSS_ORIGIN_REQUEST', 'Cross-origin requests are not allowed');
  }
}
