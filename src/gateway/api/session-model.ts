import { z } from 'zod';

export const SessionInfo = z.object({
  version: z.string(),
  readOnly: z.boolean(),
  hasSchemaRegistry: z.boolean(),
  signInMethods: z
    .array(z.enum(['password', 'token', 'certificate']))
    .describe('Empty if the cluster does not require authentication'),
  signedIn: z.boolean().describe('Always true if the cluster does not require authentication'),
  user: z.string().nullable(),
});
export type SessionInfo = z.infer<typeof SessionInfo>;

export const Credentials = z.discriminatedUnion('method', [
  z.object({
    method: z.literal('password'),
    username: z.string().min(1).max(1_000),
    password: z.string().min(1).max(10_000),
  }),
  z.object({ method: z.literal('token'), token: z.string().min(1).max(16_000) }),
  z.object({
    method: z.literal('certificate'),
    pem: z.string().min(1).max(64_000).describe('The client certificate chain and its private key'),
  }),
]);
export type Credentials = z.infer<typeof Credentials>;
