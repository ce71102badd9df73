/** Phrases for the descriptions of routes. */

export const mebibytes = (bytes: number): string => `${bytes / 1024 ** 2} MiB`;
