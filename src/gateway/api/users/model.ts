import { z } from 'zod';

const UserName = z.string().min(1).max(1_000);
const Password = z.string().min(1).max(10_000).meta({ format: 'password', writeOnly: true });
const Iterations = z.number().int().min(4_096).max(16_384);

export const Mechanism = z.enum(['SCRAM-SHA-256', 'SCRAM-SHA-512']);
export type Mechanism = z.infer<typeof Mechanism>;

export const User = z.object({
  name: z.string(),
  credentials: z.array(z.object({ mechanism: z.string(), iterations: z.number() })),
});
export type User = z.infer<typeof User>;

export const UserList = z.object({ users: z.array(User).describe('Sorted by name') });
export type UserList = z.infer<typeof UserList>;

export const CreateUserRequest = z.strictObject({
  name: UserName,
  password: Password,
  mechanisms: z.array(Mechanism).min(1).max(2).default(['SCRAM-SHA-512']),
  iterations: Iterations.default(4_096),
});
export type CreateUserRequest = z.input<typeof CreateUserRequest>;

export const ChangePasswordRequest = z.strictObject({
  name: UserName,
  password: Password,
  mechanisms: z
    .array(Mechanism)
    .min(1)
    .max(2)
    .optional()
    .describe(
      "The user's mechanisms after the change; other credentials are deleted. Defaults to the current ones.",
    ),
  iterations: Iterations.optional().describe('Defaults to the current number'),
});
export type ChangePasswordRequest = z.infer<typeof ChangePasswordRequest>;

export const DeleteUserQuery = z.strictObject({
  name: UserName,
  mechanism: Mechanism.optional().describe('Deletes only the credential for this mechanism'),
});
