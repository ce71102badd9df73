/** Sign-in, sign-out and the session cookie. */
import { Hono } from 'hono';
import { parse, serialize } from 'hono/utils/cookie';
import { VERSION } from '../../base/version.ts';
import { Credentials, type SessionInfo } from '../api/session-model.ts';
import { type AccessControl, type Identity, isUnauthenticated } from '../auth/access-control.ts';
import type { ConsoleConfig } from '../config.ts';
import type { AppEnv } from './exchange.ts';
import { parseJsonBody, requireJsonType } from './json-body.ts';
import { validate } from './request-input.ts';

const MAX_CREDENTIALS_BYTES = 128 * 1024;

export interface SessionOptions {
  readonly access: AccessControl;
  readonly config: ConsoleConfig;
  readonly hasSchemaRegistry: boolean;
}

export function identifyRequest(access: AccessControl, request: Request): Promise<Identity> {
  return access.identify(request.headers.get('authorization'), sessionToken(request));
}

export function sessionRoutes({ access, config, hasSchemaRegistry }: SessionOptions): Hono<AppEnv> {
  const { signInMethods } = access;
  const { readOnly, pathPrefix } = config;
  const respond = (user: string | null, headers: Record<string, string> = {}): Response => {
    const signedIn = user !== null || signInMethods.length === 0;
    const info: SessionInfo = {
      version: VERSION,
      readOnly,
      hasSchemaRegistry,
      signInMethods,
      signedIn,
      user,
    };
    return Response.json(info, { headers });
  };
  const setCookie = (request: Request, token: string): Record<string, string> => ({
    'set-cookie': serialize(cookieName(request), token, {
      path: `${pathPrefix}/`,
      httpOnly: true,
      sameSite: 'Strict',
      // The Origin header also reveals TLS that a proxy terminates.
      secure: (request.headers.get('origin') ?? request.url).startsWith('https:'),
      ...(token === '' ? { maxAge: 0 } : {}),
    }),
  });
  return new Hono<AppEnv>()
    .get('/', async ({ req }) => {
      try {
        const identity = await identifyRequest(access, req.raw);
        identity.release();
        return respond(identity.caller.name);
      } catch (error) {
        if (isUnauthenticated(error)) return respond(null);
        throw error;
      }
    })
    .post('/', async ({ req: { raw: request }, env: exchange }) => {
      requireJsonType(request);
      const { json } = parseJsonBody(await exchange.receive(MAX_CREDENTIALS_BYTES));
      const credentials = validate('body', Credentials, json);
      const { token, user } = await access.signIn(credentials);
      access.signOut(sessionToken(request) ?? '');
      return respond(user, setCookie(request, token));
    })
    .delete('/', ({ req: { raw: request } }) => {
      access.signOut(sessionToken(request) ?? '');
      return respond(null, setCookie(request, ''));
    });
}

/** Cookies are shared by all ports of a host, so consoles on different ports need different names. */
function cookieName(request: Request): string {
  return `odradek-session${new URL(request.url).port.replace(/^\d/, '-$&')}`;
}

function sessionToken(request: Request): string | undefined {
  const name = cookieName(request);
  return parse(request.headers.get('cookie') ?? '', name)[name];
}
