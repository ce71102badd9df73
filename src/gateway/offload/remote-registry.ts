/**
 * A worker's schema registry client. It forwards methods rather than HTTP requests, because the gateway's
 * client may override methods to apply the caller's ACLs.
 */
import { RegistryClient, RegistryError } from '../../schema/registry-client.ts';
import { toApiError } from '../http/api-error.ts';

type Method = Exclude<keyof RegistryClient, 'urlContext'>;

export interface RegistryCall {
  readonly type: 'registry';
  readonly method: Method;
  readonly args: readonly unknown[];
}

type RegistryReply = { readonly value: unknown } | Pick<RegistryError, 'status' | 'errorCode' | 'message'>;

export function remoteRegistry(
  call: (request: RegistryCall) => Promise<unknown>,
  urlContext: string,
): RegistryClient {
  const forward = async (method: Method, args: unknown[]): Promise<unknown> => {
    const reply = (await call({ type: 'registry', method, args })) as RegistryReply;
    if ('value' in reply) return reply.value;
    throw new RegistryError(reply.status, reply.errorCode, reply.message);
  };
  return new Proxy({ urlContext } as RegistryClient, {
    get: (fields, name) =>
      Object.hasOwn(RegistryClient.prototype, name)
        ? (...args: unknown[]) => forward(name as Method, args)
        : Reflect.get(fields, name),
  });
}

export async function serveRegistryCall(
  registry: RegistryClient,
  { method, args }: RegistryCall,
): Promise<RegistryReply> {
  try {
    return { value: await Reflect.apply(registry[method], registry, args) };
  } catch (error) {
    const expected = error instanceof RegistryError ? error : toApiError(error);
    if (expected === null) throw error;
    const { status, message } = expected;
    return { status, errorCode: 'errorCode' in expected ? expected.errorCode : status, message };
  }
}
