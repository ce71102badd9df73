/** Keeps secrets that are in the wrong place in a configuration out of messages and listings. */

export const HIDDEN = '[hidden]';

/** A password may contain `@` and `/`, so the match extends to the last `@` before the next URL. */
const URL_CREDENTIALS = /(?<=:\/\/)(?!\/)(?:(?!:\/\/)\S)*(?=@)/g;
/** A pasted key, or a secret in a URL's query or in a line that a stray backslash has joined. */
const SECRET_TAIL = /(-----BEGIN[A-Z ]*PRIVATE KEY-----|(?:password|secret|token|key|jaas\.config) *=).+/is;
const DOTTED_NAME = /^[\w-]+(\.[\w-]+)+$/;

export function redactUrls(message: string): string {
  return message.replaceAll(URL_CREDENTIALS, HIDDEN);
}

/** Masks what looks like a secret in the value of a setting that is not a password. */
export function redactText(text: string): string {
  return redactUrls(text).replace(SECRET_TAIL, `$1${HIDDEN}`);
}

/**
 * Whether an unknown name may be shown. Any line of a properties file parses as a name, including a line of a
 * pasted key or password, which has no dots or no value besides Base64 padding.
 */
export function looksLikeSetting(name: string, text: string): boolean {
  return DOTTED_NAME.test(name) && /[^=\s]/.test(text);
}
