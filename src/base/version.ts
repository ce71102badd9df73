declare const ODRADEK_VERSION: string | undefined;

/** The package version, injected by the bundler. It is `0.0.0-dev` when running from source. */
export const VERSION: string = typeof ODRADEK_VERSION === 'string' ? ODRADEK_VERSION : '0.0.0-dev';
