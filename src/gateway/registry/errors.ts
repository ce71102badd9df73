/** Confluent's error codes. The first three digits of a code are its HTTP status. */
import { RegistryError, type SubjectVersion } from '../../schema/registry-client.ts';

const ERROR_CODES = {
  BAD_REQUEST: 400,
  NOT_FOUND: 404,
  METHOD_NOT_ALLOWED: 405,
  UNSUPPORTED_MEDIA_TYPE: 415,
  UNPROCESSABLE: 422,
  INTERNAL: 500,
  UNAVAILABLE: 503,
  UNAUTHENTICATED: 40101,
  FORBIDDEN: 40301,
  SUBJECT_NOT_FOUND: 40401,
  VERSION_NOT_FOUND: 40402,
  SCHEMA_NOT_FOUND: 40403,
  SUBJECT_SOFT_DELETED: 40404,
  SUBJECT_NOT_SOFT_DELETED: 40405,
  VERSION_SOFT_DELETED: 40406,
  VERSION_NOT_SOFT_DELETED: 40407,
  CONFIG_NOT_FOUND: 40408,
  MODE_NOT_FOUND: 40409,
  /** Recent Confluent versions send 40901, which clients such as franz-go do not recognize. */
  INCOMPATIBLE_SCHEMA: 409,
  INVALID_SCHEMA: 42201,
  INVALID_VERSION: 42202,
  INVALID_COMPATIBILITY_LEVEL: 42203,
  INVALID_MODE: 42204,
  OPERATION_NOT_PERMITTED: 42205,
  REFERENCE_EXISTS: 42206,
  INVALID_SUBJECT: 42208,
  SCHEMA_TOO_LARGE: 42209,
  INVALID_RULE_SET: 42210,
  CONTEXT_NOT_EMPTY: 42211,
  TOO_MANY_REQUESTS: 42901,
  STORE_ERROR: 50001,
  OPERATION_TIMEOUT: 50002,
} as const;

export type ErrorName = keyof typeof ERROR_CODES;

export function registryError(name: ErrorName, message: string): RegistryError {
  const code = ERROR_CODES[name];
  return new RegistryError(Number(String(code).slice(0, 3)), code, message);
}

/** The message omits the referrers, because the caller may not be allowed to see them. */
export class ReferencedError extends RegistryError {
  readonly referrers: readonly (SubjectVersion & { readonly deleted: boolean })[];

  constructor({ subject, version }: SubjectVersion, referrers: ReferencedError['referrers']) {
    const message = `One or more references exist to the schema {subject=${subject},version=${version}}.`;
    super(422, ERROR_CODES.REFERENCE_EXISTS, message);
    this.referrers = referrers;
  }
}

export function isRegistryError(error: unknown, name: ErrorName): error is RegistryError {
  return error instanceof RegistryError && error.errorCode === ERROR_CODES[name];
}

export function subjectNotFound(subject: string): RegistryError {
  return registryError('SUBJECT_NOT_FOUND', `Subject '${subject}' not found.`);
}

export function versionNotFound(version: number): RegistryError {
  return registryError('VERSION_NOT_FOUND', `Version ${version} not found.`);
}
